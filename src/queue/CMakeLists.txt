asterism_folder(queue DEPENDS gateway LIBRARIES protobuf::libprotobuf-lite OPTIMISE_ONLY message routing store broker amqp amqp1)
