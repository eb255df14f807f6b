pkg_check_modules(re2 REQUIRED re2)

asterism_folder(streams DEPENDS command formats sql LIBRARIES protobuf::libprotobuf-lite PkgConfig::gmp
                ${re2_LIBRARIES}
                COLD catalog/loops catalog/replacement database/sink_keys catalog/option_values catalog/record_sources catalog/migration
                     cli service simulation database/cluster_database_ddl sql/bind_copy sql/bind_definition
                     sql/bind_session sql/explain sql/bind_alter sql/catalog_functions session/defining session/system_rows
                     catalog/draft database/draft_keeper database/log_keeper functions/catalog_texts types/described_types
                     source/found_columns sql/origins sql/time_bounds sql/time_plans parquet database/parquet_reader
                     sql/bind_with sql/grouping_sets sql/bind_statistics sql/bind_arguments database/leader_readers
                     iceberg rest_catalog database/cluster_database_iceberg
                COLD_APART iceberg rest_catalog database/cluster_database_iceberg
                HOT cli/worker/scan_job cli/worker/vectors parquet/join_filters)
