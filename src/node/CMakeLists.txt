asterism_folder(node DEPENDS datastore messaging queue keys stream filesystem computing swarm content application ledger
                OPTIMISE_ONLY backup_session metered_ports simulation EXCEPT simulation/stories)

include(${CMAKE_SOURCE_DIR}/console/console.cmake)
target_sources(asterism_node PRIVATE ${CONSOLE_SOURCE})
