find_library(PG_QUERY_ARCHIVE libpg_query.a REQUIRED)

asterism_folder(sql DEPENDS front LIBRARIES ${PG_QUERY_ARCHIVE})
