pkg_check_modules(re2 REQUIRED re2)
asterism_folder(jobs DEPENDS command LIBRARIES protobuf::libprotobuf-lite ${re2_LIBRARIES}
                COLD cli service simulation planner publisher records/schedule records/schedule_table schedule_keeper
                     tasks/trial)
embed_files(sh asterism::jobs::script)
