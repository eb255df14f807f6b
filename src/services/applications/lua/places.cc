#include "services/applications/lua/places.h"

#include <fmt/format.h>

#include <algorithm>

#include "services/applications/lua/chunks.h"

namespace asterism::applications::lua {

namespace {

constexpr int searched_levels_max = 60, traced_frames_max = 12;

/// Finds the next frame of the user's code from `level` on, and leaves `level` behind it.
bool find_user_frame(lua_State* thread, int& level, lua_Debug& frame) {
  while (level < searched_levels_max && lua_getstack(thread, level, &frame) != 0) {
    ++level;
    lua_getinfo(thread, "Sln", &frame);
    if (frame.source[0] == '@') return true;
  }
  return false;
}

void push_place(lua_State* state, lua_State* thread) {
  lua_Debug frame;
  if (int level = 0; find_user_frame(thread, level, frame))
    lua_pushfstring(state, "%s:%d: ", frame.short_src, frame.currentline);
  else
    lua_pushliteral(state, "");
}

/// The length of a beginning such as "standard:116: "; 0 if the message has none.
size_t library_place_bytes(std::string_view message) {
  const size_t colon = message.substr(0, LUA_IDSIZE).find(':');
  if (colon == message.npos) return 0;
  const auto is_named = [&](const Chunk& chunk) { return message.substr(0, colon) == chunk.name + 1; };
  if (std::ranges::none_of(library_chunks(), is_named)) return 0;
  const size_t end = message.find_first_not_of("0123456789", colon + 1);
  return end != message.npos && end > colon + 1 && message.substr(end).starts_with(": ") ? end + 2 : 0;
}

}  // namespace

std::string place_in(lua_State* thread) {
  lua_Debug frame;
  int level = 0;
  return find_user_frame(thread, level, frame) ? fmt::format("{}:{}: ", frame.short_src, frame.currentline) : "";
}

std::string traceback_of(lua_State* thread) {
  std::string lines;
  lua_Debug frame;
  for (int level = 0, count = 0; find_user_frame(thread, level, frame); ++count) {
    if (count == traced_frames_max) return lines + "\n\t...";
    lines += fmt::format("\n\t{}:{}: in ", frame.short_src, frame.currentline);
    if (frame.linedefined == 0)
      lines += "main chunk";
    else if (frame.name != nullptr)
      lines += fmt::format("function '{}'", frame.name);
    else
      lines += fmt::format("function <{}:{}>", frame.short_src, frame.linedefined);
  }
  return lines;
}

int raise_at_user(lua_State* state) {
  push_place(state, state);
  lua_insert(state, -2);
  lua_concat(state, 2);
  return lua_error(state);
}

void relocate_error(lua_State* state, lua_State* thread) {
  if (lua_type(state, -1) != LUA_TSTRING) return;
  size_t size = 0;
  const char* message = lua_tolstring(state, -1, &size);
  const size_t skipped = library_place_bytes({message, size});
  if (skipped == 0) return;
  push_place(state, thread);
  lua_pushlstring(state, message + skipped, size - skipped);
  lua_concat(state, 2);
  lua_replace(state, -2);
}

}  // namespace asterism::applications::lua
