asterism_folder(cluster DEPENDS raft LIBRARIES protobuf::libprotobuf-lite)
