asterism_folder(ports DEPENDS base)
