asterism_folder(base LIBRARIES fmt::fmt ZLIB::ZLIB PkgConfig::xxhash PkgConfig::isal Threads::Threads)
target_link_libraries(asterism_base PRIVATE Boost::json)
