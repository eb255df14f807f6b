asterism_folder(databases DEPENDS command LIBRARIES protobuf::libprotobuf-lite
                COLD . HOT state/databases state/store state/page_list protocol feed/decoded_line feed/table_source proxy/ends proxy/tunnels server/instance_group server/link
                           server/postmaster server/primary server/standby server/wal_receiver)
