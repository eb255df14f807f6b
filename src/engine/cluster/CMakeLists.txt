asterism_folder(cluster DEPENDS raft LIBRARIES protobuf::libprotobuf-lite)
# The longest of the quick suites starts first.
if(TEST unit.cluster)
  set_tests_properties(unit.cluster PROPERTIES COST 400 TIMEOUT 900)
endif()
