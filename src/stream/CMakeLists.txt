find_library(PG_QUERY_ARCHIVE libpg_query.a REQUIRED)

asterism_folder(stream DEPENDS gateway LIBRARIES protobuf::libprotobuf-lite PkgConfig::gmp ${PG_QUERY_ARCHIVE})
