asterism_folder(command DEPENDS front COLD . HOT json_reader printable)
set_source_files_properties(command.cc PROPERTIES COMPILE_DEFINITIONS ASTERISM_VERSION="${PROJECT_VERSION}")
