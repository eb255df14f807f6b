asterism_folder(databases DEPENDS command sql LIBRARIES protobuf::libprotobuf-lite
                COLD . HOT state/databases state/store state/page_list protocol feed/decoded_line feed/log_stream
                           feed/logged_table feed/table_source proxy/ends proxy/tunnels server/instance_group server/link
                           server/postmaster server/primary server/standby server/wal_receiver shards/routing shards/session
                APART shards)
embed_files(sql asterism::databases::sql)
embed_files(sh asterism::databases::script)
