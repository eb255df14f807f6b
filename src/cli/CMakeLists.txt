# What each row, record or block passes through. None of it may include CLI11, which needs exceptions.
set(moving_data json_reader printable backup/backup_folder backup/backup_restore log/consume_run log/produce_run
                keys/rdb_input keys/rdb_packed keys/rdb_reader keys/rdb_stream
                mount/node_files mount/open_files mount/pending_writes mount/requests mount/session
                tables/backup_part tables/batch_sender tables/bench_operations tables/bench_run tables/cql_format tables/cql_json
                tables/export_run tables/import_rows tables/import_run tables/restore_rows tables/row_encoder
                tables/saved_node tables/text_value)
find_library(LZF_LIBRARY lzf REQUIRED)
asterism_folder(cli DEPENDS node LIBRARIES ${fuse3_LIBRARIES} ${LZF_LIBRARY} PkgConfig::isal
                OPTIMISE_ONLY ${moving_data})
precompile_headers(commands HEADERS ${standard_headers} <CLI/CLI.hpp> <boost/json.hpp> <cli/ask_nodes.h> <cli/output.h>
                   LIBRARIES asterism_node OPTIONS ${unoptimised})
use_precompiled_headers(asterism_cli_cold commands)

add_executable(asterism main.cc)
target_link_libraries(asterism PRIVATE asterism_cli)
target_compile_options(asterism PRIVATE ${unoptimised})
use_precompiled_headers(asterism commands)
link_optimised_first(asterism)
# Before the C library, so that it serves every allocation of the process; the sanitizers bring their own.
if(NOT CMAKE_BUILD_TYPE STREQUAL "Sanitize")
  target_link_libraries(asterism PRIVATE ${MIMALLOC_LIBRARY})
  target_compile_definitions(asterism PRIVATE ASTERISM_MIMALLOC)
endif()
set_target_properties(asterism PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
# A new version compiles this source alone.
set_source_files_properties(version.cc PROPERTIES COMPILE_DEFINITIONS ASTERISM_VERSION="${PROJECT_VERSION}")

# Built only when named: loads for bench/log and bench/ledgers.
if(NOT ASTERISM_FUZZERS)
  foreach(load log_load ledger_load)
    add_executable(${load} EXCLUDE_FROM_ALL ${CMAKE_SOURCE_DIR}/bench/${load}.cc)
    target_link_libraries(${load} PRIVATE asterism_cli)
    set_target_properties(${load} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
  endforeach()
endif()
