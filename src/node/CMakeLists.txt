# Its tests use all services.
if(lacking_services)
  set(left_out recorded_logs_test stream_decoders_test node_config_test further_nodes_test services_test)
endif()
asterism_folder(node DEPENDS ${built_services} COLD . HOT backup_session metered_ports WITHOUT ${left_out})

include(${CMAKE_SOURCE_DIR}/console/console.cmake)
target_sources(asterism_node PRIVATE ${CONSOLE_SOURCE})
