precompile_headers(tests HEADERS ${standard_headers} <gmock/gmock.h> <gtest/gtest.h>
                   LIBRARIES fmt::fmt GTest::gmock GTest::gtest OPTIONS ${unoptimised})

# The folders in the order in which they may include one another: each only those above it.
foreach(folder base ports runtime storage raft cluster overlay gateway datastore messaging queue keys stream filesystem computing swarm content application ledger node cli)
  add_subdirectory(${folder})
endforeach()
