asterism_folder(raft DEPENDS storage)
