asterism_folder(content DEPENDS command overlay LIBRARIES protobuf::libprotobuf-lite OpenSSL::Crypto
                COLD cli service simulation)
