# The libraries, unit tests and fuzzers of the folders of src/ (docs/internals/building.md).

# The compiler's options for code whose speed does not matter.
set(unoptimised $<$<CONFIG:Release,Sanitize>:-O0 -fno-profile-use -fno-profile-generate>)
set(no_unwinding $<$<CONFIG:Release,Sanitize>:-fignore-exceptions>)
set(unit_timeout_s 600)
if(CMAKE_BUILD_TYPE STREQUAL "Sanitize")
  set(unit_timeout_s 3600)
endif()

# match_length(OUT SOURCE PATH…): the length of the longest PATH that is the source or a directory above it, or 0.
# Paths are relative to the folder and lack the ending. "." is the whole folder.
function(match_length out source)
  file(RELATIVE_PATH relative ${CMAKE_CURRENT_SOURCE_DIR} ${source})
  set(longest 0)
  foreach(path IN LISTS ARGN)
    string(LENGTH ${path} length)
    if(length GREATER longest AND (path STREQUAL "." OR relative MATCHES "^${path}(/|\\.cc$|\\.proto$)"))
      set(longest ${length})
    endif()
  endforeach()
  set(${out} ${longest} PARENT_SCOPE)
endfunction()

# join_sources(TARGET SOURCES source… [APART path…]): compiles the sources as one translation unit, so that headers are
# read, and templates are instantiated and optimised, once for all of them. Those below the paths APART are a second
# unit. The debug preset compiles each source alone.
function(join_sources target)
  cmake_parse_arguments(arg "" "" "SOURCES;APART" ${ARGN})
  if(CMAKE_BUILD_TYPE STREQUAL "Debug")
    return()
  endif()
  set_target_properties(${target} PROPERTIES UNITY_BUILD ON UNITY_BUILD_MODE GROUP)
  # The profile knows private functions by their unit's name.
  string(REGEX REPLACE "^asterism_" "" unit ${target})
  foreach(source IN LISTS arg_SOURCES)
    match_length(is_apart ${source} ${arg_APART})
    if(is_apart)
      set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${unit}_apart)
    else()
      set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${unit})
    endif()
  endforeach()
endfunction()

# compile_protocol(PROTO OUT): x.proto gives the source OUT, and the header that is included as "…/x.pb.h".
function(compile_protocol proto out)
  file(RELATIVE_PATH relative ${CMAKE_SOURCE_DIR}/src ${proto})
  string(REGEX REPLACE "\\.proto$" "" stem ${CMAKE_BINARY_DIR}/generated/${relative})
  add_custom_command(
    OUTPUT ${stem}.pb.cc ${stem}.pb.h
    COMMAND protobuf::protoc --proto_path=${CMAKE_SOURCE_DIR}/src --cpp_out=${CMAKE_BINARY_DIR}/generated ${relative}
    WORKING_DIRECTORY ${CMAKE_SOURCE_DIR}/src
    DEPENDS ${proto} VERBATIM)
  set_source_files_properties(${stem}.pb.cc PROPERTIES HEADER_FILE_ONLY ON)
  # As a system header it is free of warnings, and can be part of any unit.
  string(REGEX REPLACE "\\.proto$" ".pb.cc" included ${relative})
  file(CONFIGURE OUTPUT ${stem}.proto.cc CONTENT "#include <${included}>\n")
  set(${out} ${stem}.proto.cc PARENT_SCOPE)
endfunction()

# embed_files(ENDING NAMESPACE): writes the folder's header "…/ENDING_files.h". It has the text of each file x.ENDING
# below the folder as the constant NAMESPACE::x, without the comment at the file's head and without its last line end.
function(embed_files ending namespace)
  file(GLOB_RECURSE files CONFIGURE_DEPENDS *.${ending})
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${files})
  set(constants "")
  foreach(file IN LISTS files)
    file(READ ${file} text)
    string(REGEX REPLACE "^((--|#)[^\n]*\n)*(.*)\n$" "\\3" text "${text}")
    cmake_path(GET file STEM name)
    string(APPEND constants "inline constexpr const char* ${name} = R\"embedded(${text})embedded\";\n")
  endforeach()
  file(RELATIVE_PATH folder ${CMAKE_SOURCE_DIR}/src ${CMAKE_CURRENT_SOURCE_DIR})
  file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/generated/${folder}/${ending}_files.h @ONLY
       CONTENT "#pragma once\nnamespace @namespace@ {\n@constants@}\n")
endfunction()

# link_optimised_first(PROGRAM): the linker keeps the first copy of an inline function, which must be an optimised one.
# For programs that use all folders.
function(link_optimised_first program)
  get_property(archives GLOBAL PROPERTY optimised_archives)
  target_link_options(${program} PRIVATE -Wl,--whole-archive ${archives} -Wl,--no-whole-archive)
endfunction()

function(add_unit_tests name)
  add_executable(${name}_test ${ARGN})
  target_link_libraries(${name}_test PRIVATE asterism_${name} GTest::gmock GTest::gtest GTest::gtest_main)
  join_sources(${name}_test SOURCES ${ARGN})
  # Optimising the tests would take longer than they run.
  target_compile_options(${name}_test PRIVATE ${unoptimised})
  use_precompiled_headers(${name}_test tests)
  add_test(NAME unit.${name} COMMAND ${name}_test --gtest_brief=1 WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  set_tests_properties(unit.${name} PROPERTIES TIMEOUT ${unit_timeout_s} LABELS "unit;quick" FAIL_REGULAR_EXPRESSION " SKIPPED ")
  set_property(GLOBAL APPEND PROPERTY unit_tests ${name}_test)
endfunction()

function(add_fuzzer name source)
  get_filename_component(stem ${source} NAME_WE)
  add_executable(${name}_${stem} ${source})
  target_link_libraries(${name}_${stem} PRIVATE asterism_${name})
  target_compile_options(${name}_${stem} PRIVATE -fsanitize=fuzzer ${unoptimised})
  target_link_options(${name}_${stem} PRIVATE -fsanitize=fuzzer)
  # An input of SQL's binder takes milliseconds, so time bounds a run too. -timeout finds an input that hangs.
  add_test(NAME fuzz.${name}.${stem}
           COMMAND ${name}_${stem} -seed=1 -runs=20000 -max_total_time=45 -timeout=30 -len_control=0 -max_len=512)
  set_tests_properties(fuzz.${name}.${stem} PROPERTIES TIMEOUT 120 LABELS "fuzz;long")
endfunction()

# asterism_folder(NAME [DEPENDS folder…] [LIBRARIES target…] [COLD path…] [HOT path…] [APART path…]
#                 [COLD_APART path…] [WITHOUT path…] [UNWINDS])
#
# The static library asterism_NAME, made of every .cc and .proto below the folder except tests, fuzzers and WITHOUT.
# x_test.cc joins the test program NAME_test; x_fuzz.cc becomes the fuzzer NAME_x_fuzz.
# The COLD sources are a second library, asterism_NAME_cold, which is not optimised. HOT names exceptions below them.
# Without UNWINDS, what the release build optimises has no code that catches exceptions or cleans up after them.
function(asterism_folder name)
  cmake_parse_arguments(arg "UNWINDS" "" "DEPENDS;LIBRARIES;COLD;HOT;APART;COLD_APART;WITHOUT" ${ARGN})
  file(GLOB_RECURSE files CONFIGURE_DEPENDS *.cc *.proto)
  foreach(kind hot cold tests fuzzers headers)
    set(${kind})
  endforeach()
  foreach(file IN LISTS files)
    match_length(left_out ${file} main ${arg_WITHOUT})
    match_length(cold_length ${file} ${arg_COLD})
    match_length(hot_length ${file} ${arg_HOT})
    set(kind hot)
    if(cold_length GREATER hot_length)
      set(kind cold)
    endif()
    if(left_out)
      continue()
    elseif(file MATCHES "_test\\.cc$")
      list(APPEND tests ${file})
    elseif(file MATCHES "_fuzz\\.cc$")
      list(APPEND fuzzers ${file})
    elseif(file MATCHES "\\.proto$")
      compile_protocol(${file} generated)
      list(APPEND ${kind} ${generated})
      string(REGEX REPLACE "proto\\.cc$" "pb.h" header ${generated})
      list(APPEND headers ${header})
    else()
      list(APPEND ${kind} ${file})
    endif()
  endforeach()

  set(library asterism_${name})
  if(hot)
    add_library(${library} STATIC ${hot} ${headers})
    set(scope PUBLIC)
    join_sources(${library} SOURCES ${hot} APART ${arg_APART})
    set_property(GLOBAL APPEND PROPERTY optimised_archives $<TARGET_FILE:${library}>)
    if(NOT arg_UNWINDS)
      target_compile_options(${library} PRIVATE ${no_unwinding})
      use_precompiled_headers(${library} services engine)
    endif()
  else()
    add_library(${library} INTERFACE)
    set(scope INTERFACE)
  endif()
  list(TRANSFORM arg_DEPENDS PREPEND asterism_)
  target_include_directories(${library} ${scope} ${CMAKE_SOURCE_DIR}/src)
  target_include_directories(${library} SYSTEM ${scope} ${CMAKE_BINARY_DIR}/generated)
  target_link_libraries(${library} ${scope} ${arg_DEPENDS} ${arg_LIBRARIES})

  if(cold)
    add_library(${library}_cold STATIC ${cold} ${headers})
    join_sources(${library}_cold SOURCES ${cold} APART ${arg_COLD_APART})
    target_compile_options(${library}_cold PRIVATE ${unoptimised})
    use_precompiled_headers(${library}_cold cold)
    target_link_libraries(${library}_cold PUBLIC ${library})
    target_link_libraries(${library} ${scope} ${library}_cold)
  endif()

  if(tests AND NOT ASTERISM_FUZZERS)
    add_unit_tests(${name} ${tests})
  endif()
  foreach(fuzzer IN LISTS fuzzers)
    add_fuzzer(${name} ${fuzzer})
  endforeach()
endfunction()
