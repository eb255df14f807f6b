# join_sources(TARGET SOURCE…): compiles the sources of each directory as one translation unit, so that headers are read
# and templates are instantiated once for all of them (docs/design/building.md). The debug preset compiles each alone.
function(join_sources target)
  if(CMAKE_BUILD_TYPE STREQUAL "Debug")
    return()
  endif()
  set_target_properties(${target} PROPERTIES UNITY_BUILD ON UNITY_BUILD_MODE GROUP)
  foreach(source IN LISTS ARGN)
    cmake_path(GET source PARENT_PATH directory)
    file(RELATIVE_PATH directory ${CMAKE_SOURCE_DIR}/src ${directory})
    string(REPLACE / _ group ${directory})
    set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${group})
  endforeach()
endfunction()

# The compiler's options for code whose speed does not matter.
set(unoptimised $<$<CONFIG:Release>:-O0 -fno-profile-use>)
set(no_unwinding $<$<CONFIG:Release>:-fignore-exceptions>)

# take_cold_sources(SOURCES COLD HOT…): moves the sources that are not among the directories and files HOT, which are
# relative to the folder and lack the ending, from the list SOURCES to the list COLD.
function(take_cold_sources sources_name cold_name)
  list(JOIN ARGN "|" hot)
  set(hot_sources)
  set(cold_sources)
  foreach(source IN LISTS ${sources_name})
    file(RELATIVE_PATH relative ${CMAKE_CURRENT_SOURCE_DIR} ${source})
    if(relative MATCHES "^(${hot})(/|\\.cc$)")
      list(APPEND hot_sources ${source})
    else()
      list(APPEND cold_sources ${source})
    endif()
  endforeach()
  set(${sources_name} ${hot_sources} PARENT_SCOPE)
  set(${cold_name} ${cold_sources} PARENT_SCOPE)
endfunction()

# link_optimised_first(PROGRAM): the linker keeps the first copy of an inline function, which must be an optimised one.
# For programs that use all folders.
function(link_optimised_first program)
  get_property(archives GLOBAL PROPERTY optimised_archives)
  target_link_options(${program} PRIVATE -Wl,--whole-archive ${archives} -Wl,--no-whole-archive)
endfunction()

# asterism_folder(NAME [DEPENDS folder…] [LIBRARIES target…] [OPTIMISE_ONLY path… [EXCEPT directory]] [UNWINDS])
#
# One static library per folder of src/, made of every .cc below it except tests and fuzzers.
# x_test.cc joins the test binary NAME_test; x_fuzz.cc becomes the fuzzer NAME_x_fuzz.
# .proto files are compiled; their headers are included as "NAME/x.pb.h".
# With OPTIMISE_ONLY, the other sources are a second library, asterism_NAME_cold, which is not optimised.
# EXCEPT adds a directory below one of these paths to that library.
# Without UNWINDS, what the release build optimises has no code that catches exceptions or cleans up after them.
function(asterism_folder name)
  cmake_parse_arguments(arg "UNWINDS" "EXCEPT" "DEPENDS;LIBRARIES;OPTIMISE_ONLY" ${ARGN})
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
  file(GLOB_RECURSE tests CONFIGURE_DEPENDS *_test.cc)
  file(GLOB_RECURSE fuzzers CONFIGURE_DEPENDS *_fuzz.cc)
  file(GLOB_RECURSE protos CONFIGURE_DEPENDS *.proto)
  list(REMOVE_ITEM sources ${CMAKE_CURRENT_SOURCE_DIR}/main.cc ${tests} ${fuzzers})
  if(arg_OPTIMISE_ONLY)
    take_cold_sources(sources cold_sources ${arg_OPTIMISE_ONLY})
  endif()
  if(arg_EXCEPT)
    set(excepted ${sources})
    list(FILTER excepted INCLUDE REGEX "/${name}/${arg_EXCEPT}/")
    list(REMOVE_ITEM sources ${excepted})
    list(APPEND cold_sources ${excepted})
  endif()

  set(generated)
  foreach(proto IN LISTS protos)
    file(RELATIVE_PATH relative ${CMAKE_SOURCE_DIR}/src ${proto})
    string(REGEX REPLACE "\\.proto$" "" stem ${relative})
    set(out ${CMAKE_BINARY_DIR}/generated/${stem})
    add_custom_command(
      OUTPUT ${out}.pb.cc ${out}.pb.h
      COMMAND protobuf::protoc --proto_path=${CMAKE_SOURCE_DIR}/src --cpp_out=${CMAKE_BINARY_DIR}/generated ${relative}
      WORKING_DIRECTORY ${CMAKE_SOURCE_DIR}/src
      DEPENDS ${proto} VERBATIM)
    list(APPEND generated ${out}.pb.cc ${out}.pb.h)
    set_source_files_properties(${out}.pb.cc PROPERTIES COMPILE_OPTIONS "-Wno-error;-w")
  endforeach()

  if(sources OR generated)
    add_library(asterism_${name} STATIC ${sources} ${generated})
    set(scope PUBLIC)
    join_sources(asterism_${name} ${sources})
    set_property(GLOBAL APPEND PROPERTY optimised_archives $<TARGET_FILE:asterism_${name}>)
    if(NOT arg_UNWINDS)
      target_compile_options(asterism_${name} PRIVATE ${no_unwinding})
    endif()
    use_precompiled_headers(asterism_${name} services)
  else()
    add_library(asterism_${name} INTERFACE)
    set(scope INTERFACE)
  endif()
  list(TRANSFORM arg_DEPENDS PREPEND asterism_)
  target_include_directories(asterism_${name} ${scope} ${CMAKE_SOURCE_DIR}/src)
  target_include_directories(asterism_${name} SYSTEM ${scope} ${CMAKE_BINARY_DIR}/generated)
  target_link_libraries(asterism_${name} ${scope} ${arg_DEPENDS} ${arg_LIBRARIES})

  if(arg_OPTIMISE_ONLY)
    add_library(asterism_${name}_cold STATIC ${cold_sources})
    join_sources(asterism_${name}_cold ${cold_sources})
    target_compile_options(asterism_${name}_cold PRIVATE ${unoptimised})
    target_link_libraries(asterism_${name}_cold PUBLIC asterism_${name})
    target_link_libraries(asterism_${name} PUBLIC asterism_${name}_cold)
  endif()

  if(tests AND NOT ASTERISM_FUZZERS)
    add_executable(${name}_test ${tests})
    target_link_libraries(${name}_test PRIVATE asterism_${name} GTest::gmock GTest::gtest GTest::gtest_main)
    join_sources(${name}_test ${tests})
    # Optimising the tests would take longer than they run.
    target_compile_options(${name}_test PRIVATE ${unoptimised})
    use_precompiled_headers(${name}_test tests)
    add_test(NAME unit.${name} COMMAND ${name}_test --gtest_brief=1 WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
    set_tests_properties(unit.${name} PROPERTIES TIMEOUT 600 LABELS "unit;quick" FAIL_REGULAR_EXPRESSION " SKIPPED ")
    set_property(GLOBAL APPEND PROPERTY unit_tests ${name}_test)
  endif()
  foreach(fuzzer IN LISTS fuzzers)
    get_filename_component(stem ${fuzzer} NAME_WE)
    add_executable(${name}_${stem} ${fuzzer})
    target_link_libraries(${name}_${stem} PRIVATE asterism_${name})
    target_compile_options(${name}_${stem} PRIVATE -fsanitize=fuzzer ${unoptimised})
    target_link_options(${name}_${stem} PRIVATE -fsanitize=fuzzer)
    add_test(NAME fuzz.${name}.${stem} COMMAND ${name}_${stem} -seed=1 -runs=20000 -len_control=0 -max_len=512)
    set_tests_properties(fuzz.${name}.${stem} PROPERTIES TIMEOUT 120 LABELS fuzz)
  endforeach()
endfunction()
