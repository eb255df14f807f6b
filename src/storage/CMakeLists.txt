asterism_folder(storage DEPENDS runtime LIBRARIES ${ROCKSDB_LIBRARY})
