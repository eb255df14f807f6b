find_library(UTF8PROC_LIBRARY utf8proc REQUIRED)
asterism_folder(tables DEPENDS command LIBRARIES PkgConfig::lz4 PkgConfig::snappy PkgConfig::gmp ${UTF8PROC_LIBRARY}
                COLD cli service simulation
                HOT service/neighbour_tables service/neighbour_values service/restore_routes cli/batch_sender
                    cli/bench_operations cli/bench_run cli/cql_format cli/cql_json cli/export_run cli/import_rows
                    cli/import_run cli/restore_rows cli/row_encoder cli/saved_node cli/text_value
                APART cql protocol cli service)
