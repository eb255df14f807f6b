asterism_folder(swarms DEPENDS command overlay LIBRARIES OpenSSL::Crypto
                COLD cli service simulation)
target_link_libraries(asterism_swarms PRIVATE Boost::url)
