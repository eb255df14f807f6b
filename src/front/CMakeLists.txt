asterism_folder(front DEPENDS cluster LIBRARIES Boost::json OpenSSL::Crypto WITHOUT command formats sql
                COLD config postgres http/json_members HOT postgres/requests)
target_link_libraries(asterism_front PRIVATE Boost::url)

# For the folders that follow.
set(front_headers ${standard_headers} <boost/json.hpp> <google/protobuf/generated_message_util.h>
                  <google/protobuf/map.h> <google/protobuf/repeated_field.h> <engine/runtime/timeout.h>
                  <front/service/service.h>)
precompile_headers(services HEADERS ${front_headers} LIBRARIES asterism_front OPTIONS ${no_unwinding})
precompile_headers(cold HEADERS ${front_headers} <CLI/CLI.hpp> <front/command/ask_nodes.h> <front/command/output.h>
                   LIBRARIES asterism_front OPTIONS ${unoptimised})
