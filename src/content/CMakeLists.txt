asterism_folder(content DEPENDS gateway overlay LIBRARIES protobuf::libprotobuf-lite OpenSSL::Crypto)
