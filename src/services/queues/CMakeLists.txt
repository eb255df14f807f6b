asterism_folder(queues DEPENDS command LIBRARIES protobuf::libprotobuf-lite
                COLD cli service simulation admin aws/queue_actions aws/subscription_actions aws/topic_actions)
