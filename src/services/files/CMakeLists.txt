find_library(ARGON2_LIBRARY argon2 REQUIRED)
asterism_folder(files DEPENDS command LIBRARIES protobuf::libprotobuf-lite OpenSSL::Crypto ${fuse3_LIBRARIES}
                PkgConfig::isal ${ARGON2_LIBRARY}
                COLD cli service simulation mount/mount mount/principals hdfs/digest_login cluster/lost_files
                     cluster/stranded_pieces cluster/secret_marks
                     s3/buckets s3/expiry s3/conversion s3/versioning s3/administration s3/public_block
                     s3/ownership s3/policy_survey
                     flat/version_walk upkeep/upkeep_coding upkeep/owner_replicas upkeep/trash_emptier
                HOT service/files_backup service/files_restore service/flat_backup APART s3)

# Built only when named: files in memory, to try HDFS's protocols with real clients.
if(NOT ASTERISM_FUZZERS)
  set(equipment ${CMAKE_SOURCE_DIR}/tests/filesystem)
  add_executable(filesystem_hdfs_in_memory EXCLUDE_FROM_ALL ${equipment}/hdfs_in_memory.cc ${equipment}/files.cc)
  target_link_libraries(filesystem_hdfs_in_memory PRIVATE asterism_files asterism_runtime)
  # A load for bench/files and tests/load.
  add_executable(files_load EXCLUDE_FROM_ALL ${CMAKE_SOURCE_DIR}/bench/files_load.cc)
  target_link_libraries(files_load PRIVATE asterism_files asterism_runtime)
  set_target_properties(files_load PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
endif()
