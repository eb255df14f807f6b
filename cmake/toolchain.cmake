# Compiler settings that hold for every target. Warnings are errors and assertions stay on.
if(NOT CMAKE_CXX_COMPILER_ID STREQUAL "Clang" OR CMAKE_CXX_COMPILER_VERSION VERSION_LESS 19)
  message(FATAL_ERROR "Asterism builds with clang 19 (docs/internals/building.md): run ./asterism, or cmake --preset release")
endif()

# The compiler is faster with mimalloc, and with its heap in huge pages.
find_library(MIMALLOC_LIBRARY mimalloc REQUIRED)
set(CMAKE_CXX_COMPILER_LAUNCHER env LD_PRELOAD=${MIMALLOC_LIBRARY} MIMALLOC_LARGE_OS_PAGES=1)
find_program(CCACHE ccache)
if(CCACHE)
  list(APPEND CMAKE_CXX_COMPILER_LAUNCHER CCACHE_BASEDIR=${CMAKE_SOURCE_DIR} CCACHE_NOHASHDIR=1 ${CCACHE})
endif()

# A folder's sources need not wait for the libraries below it.
set(CMAKE_OPTIMIZE_DEPENDENCIES ON)

set(CMAKE_CXX_FLAGS_RELEASE "-O2")
set(CMAKE_CXX_FLAGS_DEBUG "-O1 -g1")
# The checks of each access to a member, inlining and inline checks would make the build take three times as long.
string(JOIN " " CMAKE_CXX_FLAGS_SANITIZE -O1 -g1 -fno-omit-frame-pointer -fno-inline-functions -mllvm -fast-isel
       -fsanitize=address,undefined -fno-sanitize-recover=all -fsanitize-address-outline-instrumentation
       -fno-sanitize=alignment,null,object-size,pointer-overflow,vptr,function)
set(CMAKE_EXE_LINKER_FLAGS_SANITIZE "-fsanitize=address,undefined -Wno-unused-command-line-argument")
set(CMAKE_C_FLAGS_SANITIZE "${CMAKE_CXX_FLAGS_SANITIZE}")

add_compile_options(-Wall -Wextra -Wshadow -Woverloaded-virtual -Wimplicit-fallthrough -Werror
                    -ffile-prefix-map=${CMAKE_SOURCE_DIR}/=)
add_link_options(-fuse-ld=lld-19)

# The release build is optimised by a profile of what nodes do under load (docs/internals/building.md), which
# cmake/profile makes with a build that counts. What has changed since then is compiled as without one.
set(profile_names "SHELL:-mllvm -static-func-full-module-prefix=false")  # the same in every folder
if(ASTERISM_COUNTING)
  add_compile_options(-fprofile-generate -fprofile-list=${CMAKE_CURRENT_LIST_DIR}/profile-skips.txt ${profile_names})
  add_link_options(-fprofile-generate)
elseif(CMAKE_BUILD_TYPE STREQUAL "Release")
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${CMAKE_CURRENT_LIST_DIR}/profile.tar.xz)
  file(SHA256 ${CMAKE_CURRENT_LIST_DIR}/profile.tar.xz profile_hash)
  string(SUBSTRING ${profile_hash} 0 12 profile_hash)
  # Named by its content, so that another one compiles everything again.
  set(profile profile-${profile_hash}.profdata)
  if(NOT EXISTS ${CMAKE_BINARY_DIR}/${profile})
    file(ARCHIVE_EXTRACT INPUT ${CMAKE_CURRENT_LIST_DIR}/profile.tar.xz DESTINATION ${CMAKE_BINARY_DIR})
    file(RENAME ${CMAKE_BINARY_DIR}/asterism.profdata ${CMAKE_BINARY_DIR}/${profile})
  endif()
  add_compile_options(-fprofile-use=${profile} -Wno-profile-instr-out-of-date -Wno-profile-instr-unprofiled
                      -Wno-backend-plugin ${profile_names})
  # A function of which no part ran more than 4,000 times in all loads gets no more than the inlining of small callees.
  add_compile_options("SHELL:-mllvm -profile-summary-cold-count=4000" "SHELL:-mllvm -enable-pgo-force-function-attrs"
                      "SHELL:-mllvm -pgo-cold-func-opt=optnone")
endif()

# Fuzzers need coverage feedback from the code they exercise. Optimising that code would take longer than they run.
if(ASTERISM_FUZZERS)
  add_compile_options(-fsanitize=fuzzer-no-link -O0)
endif()
