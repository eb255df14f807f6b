asterism_folder(databases DEPENDS command LIBRARIES protobuf::libprotobuf-lite
                COLD . HOT state protocol proxy/tunnels server/instance_group server/link server/wal_receiver)
