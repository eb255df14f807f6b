asterism_folder(overlay DEPENDS runtime)

if(NOT ASTERISM_FUZZERS)
  # Millions of messages pass through the code of the test itself.
  target_compile_options(overlay_test PRIVATE $<$<CONFIG:Release>:-O2>)
  set_target_properties(overlay_test PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)
  add_test(NAME extra.dht CONFIGURATIONS extra COMMAND overlay_test --gtest_filter=*UnderChurn)
  set_tests_properties(extra.dht PROPERTIES TIMEOUT 3600 LABELS extra RUN_SERIAL ON
                       ENVIRONMENT ASTERISM_DHT_NODES=193418)
endif()
