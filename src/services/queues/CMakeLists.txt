asterism_folder(queues DEPENDS command LIBRARIES protobuf::libprotobuf-lite
                COLD cli service simulation admin)
