asterism_folder(swarms DEPENDS command overlay LIBRARIES OpenSSL::Crypto
                COLD cli service simulation peer/tracker_client wire/magnet)
target_link_libraries(asterism_swarms PRIVATE Boost::url)
