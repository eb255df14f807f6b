asterism_folder(overlay DEPENDS runtime)
