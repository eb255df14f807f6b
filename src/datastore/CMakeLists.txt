find_library(CCTZ_LIBRARY cctz REQUIRED)
find_library(UTF8PROC_LIBRARY utf8proc REQUIRED)
asterism_folder(datastore DEPENDS gateway LIBRARIES PkgConfig::lz4 PkgConfig::snappy PkgConfig::gmp ${CCTZ_LIBRARY}
                ${UTF8PROC_LIBRARY})
include(zone_files.cmake)
set(zone_files ${CMAKE_BINARY_DIR}/generated/datastore/zone_files.cc)
write_zone_files(${zone_files})
target_sources(asterism_datastore PRIVATE ${zone_files})
