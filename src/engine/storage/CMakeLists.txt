asterism_folder(storage DEPENDS runtime LIBRARIES ${ROCKSDB_LIBRARY})

# See failed_reads.h.
set(read_block _ZN7rocksdb12BlockFetcher17ReadBlockContentsEv)
set(failed_iterator _ZN7rocksdb24NewErrorInternalIteratorINS_5SliceEEEPNS_20InternalIteratorBaseIT_EERKNS_6StatusEPNS_5ArenaE)
target_compile_definitions(asterism_storage PRIVATE READ_BLOCK_SYMBOL="${read_block}"
                           FAILED_ITERATOR_SYMBOL="${failed_iterator}")
target_link_options(asterism_storage INTERFACE LINKER:--wrap=${read_block},--wrap=${failed_iterator})

# See rocksdb_crc32c.cc.
set(extend_crc32c _ZN7rocksdb6crc32c6ExtendEjPKcm)
target_compile_definitions(asterism_storage PRIVATE EXTEND_CRC32C_SYMBOL="${extend_crc32c}")
target_link_options(asterism_storage INTERFACE LINKER:--wrap=${extend_crc32c})
