# Lua 5.1 is linked under other names, because the program also has Lua 5.4 (script/README.md).
find_library(LUA51_ARCHIVE liblua5.1.a REQUIRED)
set(lua51_archive ${CMAKE_CURRENT_BINARY_DIR}/librenamed_lua51.a)
set(lua51_names ${CMAKE_BINARY_DIR}/generated/services/keys/lua51_names.h)
add_custom_command(
  OUTPUT ${lua51_archive} ${lua51_names}
  COMMAND ${CMAKE_COMMAND} -DIN=${LUA51_ARCHIVE} -DOUT=${lua51_archive} -DHEADER=${lua51_names}
          -P ${CMAKE_CURRENT_SOURCE_DIR}/script/rename_lua.cmake
  DEPENDS ${LUA51_ARCHIVE} script/rename_lua.cmake
  VERBATIM)

find_library(LZF_LIBRARY lzf REQUIRED)
asterism_folder(keys DEPENDS command LIBRARIES OpenSSL::Crypto protobuf::libprotobuf-lite ${lua51_archive} ${LZF_LIBRARY}
                APART json commands/json_key commands/json_reads commands/json_writes
                COLD cli service simulation upload redis/move_routes redis/routes zookeeper/routes zookeeper/words
                     redis/acl_commands redis/activity_commands redis/all_nodes redis/client_commands
                     redis/config_commands redis/discards redis/large_calls
                     redis/info_commands redis/sentinel redis/sentinel_commands redis/snapshots redis/sync_commands)
# Replicas on processors with and without fused multiplication must get the same distances.
target_compile_options(asterism_keys PRIVATE -ffp-contract=off)
target_sources(asterism_keys PRIVATE ${lua51_names})
