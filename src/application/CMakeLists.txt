pkg_check_modules(lua REQUIRED IMPORTED_TARGET lua5.4)
asterism_folder(application DEPENDS gateway LIBRARIES OpenSSL::Crypto PkgConfig::lua)

# The library of applications is compiled in as text.
set(chunks ${CMAKE_BINARY_DIR}/generated/application/lua_chunks.cc)
set(lua_sources standard.lua patterns.lua process.lua application.lua)
list(TRANSFORM lua_sources PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/lua/)
add_custom_command(
  OUTPUT ${chunks}
  COMMAND ${CMAKE_COMMAND} "-DIN=${lua_sources}" -DOUT=${chunks} -P ${CMAKE_CURRENT_SOURCE_DIR}/lua/embed.cmake
  DEPENDS ${lua_sources} lua/embed.cmake
  VERBATIM)
target_sources(asterism_application PRIVATE ${chunks})

# Built only when named: processes in C++, for bench/applications.
if(NOT ASTERISM_FUZZERS)
  add_executable(processes_load EXCLUDE_FROM_ALL ${CMAKE_SOURCE_DIR}/bench/processes_load.cc)
  target_link_libraries(processes_load PRIVATE asterism_application ${MIMALLOC_LIBRARY})
  set_target_properties(processes_load PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
endif()
