asterism_folder(queue DEPENDS gateway LIBRARIES protobuf::libprotobuf-lite
                OPTIMISE_ONLY message routing store broker amqp amqp1 stomp aws/call aws/envelope aws/message_actions
                              aws/server aws/signature aws/wire)
