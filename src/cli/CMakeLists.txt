asterism_folder(cli DEPENDS node LIBRARIES ${fuse3_LIBRARIES} UNWINDS
                OPTIMISE_ONLY tables log mount json_parser.cc json_reader.cc)

add_executable(asterism main.cc)
target_link_libraries(asterism PRIVATE asterism_cli)
target_compile_options(asterism PRIVATE ${unoptimised})
link_optimised_first(asterism)
# Before the C library, so that it serves every allocation of the process; the sanitizers bring their own.
if(NOT CMAKE_BUILD_TYPE STREQUAL "Sanitize")
  target_link_libraries(asterism PRIVATE ${MIMALLOC_LIBRARY})
  target_compile_definitions(asterism PRIVATE ASTERISM_MIMALLOC)
endif()
set_target_properties(asterism PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
target_compile_definitions(asterism_cli_cold PRIVATE ASTERISM_VERSION="${PROJECT_VERSION}")

# Built only when named: loads for bench/log and bench/ledgers.
if(NOT ASTERISM_FUZZERS)
  foreach(load log_load ledger_load)
    add_executable(${load} EXCLUDE_FROM_ALL ${CMAKE_SOURCE_DIR}/bench/${load}.cc)
    target_link_libraries(${load} PRIVATE asterism_cli)
    set_target_properties(${load} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
  endforeach()
endif()
