// Converts replies to Lua's values and back, by the rules of Redis 7.0. All of these functions need a session.
#pragma once

#include "services/keys/resp/reply.h"
#include "services/keys/resp/value.h"
#include "services/keys/script/lua_api.h"

namespace asterism::keys::script {

/// A table nested deeper in a script's result becomes an error reply in its place.
inline constexpr int result_depth_max = 100;

void push_reply(lua_State* lua, const resp::Value& reply);
/// Pushes {err = text}. A text of one word gets the code ERR.
void push_error_table(lua_State* lua, BytesView text);
/// Pushes a field of the table on top of the stack without metamethods, if it has this type. If not, pushes nothing.
bool push_field_of_type(lua_State* lua, const char* name, int type);
/// Pops a value and writes it. Raises no error, and runs no code of the script.
void write_result(lua_State* lua, resp::Reply& reply);

}  // namespace asterism::keys::script
