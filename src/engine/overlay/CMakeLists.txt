asterism_folder(overlay DEPENDS runtime)

if(NOT ASTERISM_FUZZERS)
  # Millions of messages pass through the code of the test itself.
  target_compile_options(overlay_test PRIVATE $<$<CONFIG:Release>:-O2>)
  set_target_properties(overlay_test PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)
  add_test(NAME long.dht CONFIGURATIONS long COMMAND overlay_test --gtest_filter=*UnderChurn)
  set_tests_properties(long.dht PROPERTIES TIMEOUT 3600 LABELS long ENVIRONMENT ASTERISM_DHT_NODES=193418)
endif()
