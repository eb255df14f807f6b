pkg_check_modules(re2 REQUIRED re2)
asterism_folder(messaging DEPENDS gateway LIBRARIES PkgConfig::lz4 PkgConfig::snappy PkgConfig::zstd ${re2_LIBRARIES})
