# For the engine and the front.
precompile_headers(engine HEADERS ${standard_headers} <google/protobuf/generated_message_util.h> <google/protobuf/map.h>
                           <google/protobuf/repeated_field.h>
                   LIBRARIES fmt::fmt OPTIONS ${no_unwinding})

find_package(BZip2 REQUIRED)
find_library(CCTZ_LIBRARY cctz REQUIRED)
find_library(UTF8PROC_LIBRARY utf8proc REQUIRED)
asterism_folder(base LIBRARIES fmt::fmt ZLIB::ZLIB PkgConfig::xxhash PkgConfig::isal Threads::Threads OpenSSL::Crypto
                PkgConfig::lz4 PkgConfig::zstd BZip2::BZip2 ${CCTZ_LIBRARY} ${UTF8PROC_LIBRARY})
target_link_libraries(asterism_base PRIVATE Boost::json)
include(zone_files.cmake)
set(zone_files ${CMAKE_BINARY_DIR}/generated/engine/base/zone_files.cc)
write_zone_files(${zone_files})
target_sources(asterism_base PRIVATE ${zone_files})
