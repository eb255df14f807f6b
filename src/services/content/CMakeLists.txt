asterism_folder(content DEPENDS command overlay LIBRARIES protobuf::libprotobuf-lite OpenSSL::Crypto
                COLD cli service simulation libp2p/identify rpc/name_commands rpc/node_commands rpc/options
                     rpc/pin_commands rpc/version_commands web/pages)
