asterism_folder(raft DEPENDS group)
