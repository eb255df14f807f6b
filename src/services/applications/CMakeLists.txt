pkg_check_modules(lua REQUIRED IMPORTED_TARGET lua5.4)
asterism_folder(applications DEPENDS command
                LIBRARIES PkgConfig::gmp OpenSSL::Crypto PkgConfig::lua protobuf::libprotobuf-lite
                COLD cli service simulation erlang/handshake erlang/port_mapper holder objects/reports
                HOT service/application_node)

# The library of applications is compiled in as text.
set(chunks ${CMAKE_BINARY_DIR}/generated/services/applications/lua_chunks.cc)
set(lua_sources standard.lua tables.lua patterns.lua process.lua helpers.lua application.lua objects.lua)
list(TRANSFORM lua_sources PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/lua/)
add_custom_command(
  OUTPUT ${chunks}
  COMMAND ${CMAKE_COMMAND} "-DIN=${lua_sources}" -DOUT=${chunks} -P ${CMAKE_CURRENT_SOURCE_DIR}/lua/embed.cmake
  DEPENDS ${lua_sources} lua/embed.cmake
  VERBATIM)
target_sources(asterism_applications PRIVATE ${chunks})
