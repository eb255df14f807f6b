asterism_folder(ledgers DEPENDS command LIBRARIES OpenSSL::Crypto PkgConfig::gmp PkgConfig::secp256k1
                COLD cli service simulation bitcoin/psbt bitcoin/rpc/key_methods bitcoin/rpc/label_methods
                     bitcoin/rpc/network_methods bitcoin/rpc/psbt_methods ethereum/genesis_file ledger_service_peers
                     ledger_service_routes)

# Built only when named: the runners of official tests, whose files are not here, and how fast loops run.
if(NOT ASTERISM_FUZZERS)
  foreach(program state_tests block_tests bitcoin_tests bench)
    add_executable(ledger_${program} EXCLUDE_FROM_ALL)
    target_link_libraries(ledger_${program} PRIVATE asterism_ledgers Boost::json)
  endforeach()
  target_sources(ledger_state_tests PRIVATE ${CMAKE_SOURCE_DIR}/tests/ledger/state_tests.cc)
  target_sources(ledger_block_tests PRIVATE ${CMAKE_SOURCE_DIR}/tests/ledger/block_tests.cc)
  target_sources(ledger_bitcoin_tests PRIVATE ${CMAKE_SOURCE_DIR}/tests/ledger/bitcoin_tests.cc)
  target_sources(ledger_bench PRIVATE ${CMAKE_SOURCE_DIR}/bench/ledger_bench.cc)
endif()
