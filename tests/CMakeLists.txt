# Each time ctest starts, lib/suites.py reads the suites from the tests' marks (docs/internals/testing.md).
list(JOIN lacking_services , lacking)
file(CONFIGURE OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/suites.cmake @ONLY CONTENT [[
execute_process(COMMAND /usr/bin/python3 "@CMAKE_CURRENT_SOURCE_DIR@/lib/suites.py" "@CMAKE_BINARY_DIR@" "@lacking@"
                        "${CTEST_CONFIGURATION_TYPE}"
                OUTPUT_VARIABLE suites COMMAND_ERROR_IS_FATAL ANY)
cmake_language(EVAL CODE "${suites}")
]])
set_property(DIRECTORY PROPERTY TEST_INCLUDE_FILES ${CMAKE_CURRENT_BINARY_DIR}/suites.cmake)

add_library(real_timers MODULE lib/real_timers.cc)

get_property(unit_tests GLOBAL PROPERTY unit_tests)
add_custom_target(quick_tests DEPENDS asterism real_timers ${unit_tests})

# A build that lacks services has only the quick tests.
if(lacking_services)
  return()
endif()

add_test(NAME lint COMMAND ${CMAKE_SOURCE_DIR}/cmake/lint --build ${CMAKE_BINARY_DIR})
set_tests_properties(lint PROPERTIES TIMEOUT 1200 LABELS "house;long" SKIP_RETURN_CODE 77)
add_custom_target(lint COMMAND ${CMAKE_SOURCE_DIR}/cmake/lint --all --build ${CMAKE_BINARY_DIR} USES_TERMINAL)

add_executable(example example/main.cc)
target_link_libraries(example PRIVATE asterism_cli)
target_compile_options(example PRIVATE ${unoptimised})
link_optimised_first(example)

add_executable(check_history fault/check_history.cc)
target_link_libraries(check_history PRIVATE asterism_runtime)
