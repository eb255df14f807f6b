// The libraries that scripts see. All of these functions need a session.
#pragma once

#include "services/keys/script/lua_api.h"

namespace asterism::keys::script {

/// Sets the globals of Lua's libraries base, coroutine, table, string and math.
void open_standard(lua_State* lua);

// Each of these adds its functions to the table on top of the stack.

void add_patterns(lua_State* lua);
void add_redis(lua_State* lua);
void add_cjson(lua_State* lua);
void add_cmsgpack(lua_State* lua);
void add_bit(lua_State* lua);
void add_struct(lua_State* lua);

int cjson_encode(lua_State* lua);
int cjson_decode(lua_State* lua);

/// Pushes the compiled function, or returns false and pushes the error message. Bytecode is a syntax error.
bool compile_chunk(lua_State* lua, BytesView source, const char* chunk_name);
/// Pushes what `tostring` gives for the value at a positive index.
void push_description(lua_State* lua, int index);
void seed_random(uint32_t seed);

}  // namespace asterism::keys::script
