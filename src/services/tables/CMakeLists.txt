asterism_folder(tables DEPENDS command formats
                LIBRARIES PkgConfig::lz4 PkgConfig::snappy PkgConfig::gmp
                COLD cli service simulation cql/describe cql/roles cql/size_estimates cql/plan/plan_indexes
                     cql/plan/plan_schema cql/plan/plan_types cql/plan/plan_views cql/plan/properties
                     cql/plan/table_options cql/plan/tuning_options language/parser_indexes
                     language/parser_roles language/parser_schema language/parser_types language/parser_views
                     schema/index_rules schema/view_rules
                HOT service/neighbour_tables service/neighbour_values service/restore_routes cli/batch_sender
                    cli/bench_operations cli/bench_run cli/copied_rows cli/cql_format cli/cql_json cli/export_run cli/import_rows
                    cli/import_run cli/restore_rows cli/row_encoder cli/saved_node cli/text_value
                APART cql protocol cli service feed)
