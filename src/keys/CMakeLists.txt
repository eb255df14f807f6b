asterism_folder(keys DEPENDS gateway LIBRARIES OpenSSL::Crypto protobuf::libprotobuf-lite)
