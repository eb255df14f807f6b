# Precompiled headers, for release builds without ccache (docs/internals/building.md).

set(standard_headers <algorithm> <array> <charconv> <chrono> <cmath> <coroutine> <deque> <expected> <functional> <list>
                     <map> <memory> <optional> <ranges> <set> <span> <string> <unordered_map> <variant> <vector>
                     <fmt/format.h>)

# precompile_headers(NAME HEADERS header… LIBRARIES target… OPTIONS option…)
#
# The targets that use it must be compiled with the same OPTIONS.
function(precompile_headers name)
  cmake_parse_arguments(arg "" "" "HEADERS;LIBRARIES;OPTIONS" ${ARGN})
  if(CCACHE OR NOT CMAKE_BUILD_TYPE STREQUAL "Release")
    return()
  endif()
  set(target precompiled_${name})
  set(source ${CMAKE_BINARY_DIR}/generated/${target}.cc)
  file(CONFIGURE OUTPUT ${source} CONTENT "")
  add_library(${target} OBJECT EXCLUDE_FROM_ALL ${source})
  target_link_libraries(${target} PRIVATE ${arg_LIBRARIES})
  target_compile_options(${target} PRIVATE ${arg_OPTIONS})

  # The compiler refuses them after a system header has changed, which ninja may not notice. An empty header stands for
  # that: each build touches it if need be.
  set(stamp ${CMAKE_BINARY_DIR}/generated/${target}_stamp.h)
  set(file ${CMAKE_CURRENT_BINARY_DIR}/CMakeFiles/${target}.dir/cmake_pch.hxx.pch)
  add_custom_target(${target}_check BYPRODUCTS ${stamp} COMMENT "Checking the precompiled headers of ${name}" VERBATIM
                    COMMAND ${CMAKE_SOURCE_DIR}/cmake/check-precompiled ${CMAKE_CXX_COMPILER} ${file} ${stamp})
  add_dependencies(${target} ${target}_check)
  target_precompile_headers(${target} PRIVATE ${stamp} ${arg_HEADERS})
endfunction()

# use_precompiled_headers(TARGET NAME…): takes the first of them that precompile_headers() has made before, if any.
function(use_precompiled_headers target)
  foreach(name IN LISTS ARGN)
    if(TARGET precompiled_${name})
      target_precompile_headers(${target} REUSE_FROM precompiled_${name})
      return()
    endif()
  endforeach()
endfunction()
