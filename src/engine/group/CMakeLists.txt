asterism_folder(group DEPENDS storage)
