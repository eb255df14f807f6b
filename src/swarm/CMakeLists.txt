asterism_folder(swarm DEPENDS gateway overlay LIBRARIES OpenSSL::Crypto)
target_link_libraries(asterism_swarm PRIVATE Boost::url)
