asterism_folder(gateway DEPENDS cluster LIBRARIES Boost::json OpenSSL::Crypto)
target_link_libraries(asterism_gateway PRIVATE Boost::url)

# For the folders that follow.
precompile_headers(services HEADERS ${standard_headers} <boost/json.hpp> <gateway/service.h>
                   LIBRARIES asterism_gateway OPTIONS ${no_unwinding})
