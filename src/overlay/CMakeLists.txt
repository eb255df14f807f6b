asterism_folder(overlay DEPENDS runtime)

if(NOT ASTERISM_FUZZERS)
  add_test(NAME long.dht CONFIGURATIONS long COMMAND overlay_test --gtest_filter=*UnderChurn)
  set_tests_properties(long.dht PROPERTIES TIMEOUT 3600 LABELS long ENVIRONMENT ASTERISM_DHT_NODES=193418)
endif()
