asterism_folder(base LIBRARIES fmt::fmt ZLIB::ZLIB PkgConfig::xxhash PkgConfig::isal Threads::Threads)
