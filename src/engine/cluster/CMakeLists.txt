asterism_folder(cluster DEPENDS raft LIBRARIES protobuf::libprotobuf-lite)
# The longest of the quick suites starts first.
if(TEST unit.cluster)
  math(EXPR cluster_timeout_s "${unit_timeout_s} * 3 / 2")
  set_tests_properties(unit.cluster PROPERTIES COST 400 TIMEOUT ${cluster_timeout_s})
endif()
