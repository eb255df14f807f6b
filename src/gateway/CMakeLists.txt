asterism_folder(gateway DEPENDS cluster LIBRARIES Boost::json OpenSSL::Crypto UNWINDS)
target_link_libraries(asterism_gateway PRIVATE Boost::url)
