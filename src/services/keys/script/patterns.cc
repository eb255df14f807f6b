// string.find, match, gmatch and gsub on the matcher that charges its steps.
#include <algorithm>

#include "engine/base/ascii.h"
#include "services/keys/script/libraries.h"
#include "services/keys/script/matcher.h"
#include "services/keys/script/session.h"

namespace asterism::keys::script {

namespace {

BytesView check_pattern(lua_State* lua) {
  const BytesView pattern = check_bytes(lua, 2);
  charge(pattern.size());
  return before_zero(pattern);
}

bool take_anchor(BytesView& pattern) {
  const bool is_anchored = pattern.starts_with('^');
  if (is_anchored) pattern.remove_prefix(1);
  return is_anchored;
}

/// Argument 3 counts from 1, or from the end if it is negative.
size_t check_search_start(lua_State* lua, BytesView subject) {
  const auto size = static_cast<lua_Integer>(subject.size());
  lua_Integer position = luaL_optinteger(lua, 3, 1);
  if (position < 0) position += size + 1;
  return static_cast<size_t>(std::clamp<lua_Integer>(position, 1, size + 1) - 1);
}

void push_range(lua_State* lua, BytesView subject, BytesView found) {
  const lua_Integer start = found.data() - subject.data();
  lua_pushinteger(lua, start + 1);
  lua_pushinteger(lua, start + static_cast<lua_Integer>(found.size()));
}

int return_no_match(lua_State* lua) {
  lua_pushnil(lua);
  return 1;
}

/// Returns the end of the first match that begins from `first` to `last`.
std::optional<size_t> search_between(Matcher& matcher, size_t first, size_t last) {
  for (size_t start = first; start <= last; ++start) {
    if (const auto end = matcher.match_at(start)) return end;
  }
  return std::nullopt;
}

/// memmem takes linear time, unlike string_view's find.
int find_plain(lua_State* lua, BytesView subject, size_t start) {
  const BytesView needle = check_bytes(lua, 2);
  const BytesView rest = subject.substr(start);
  const auto* found = static_cast<const char*>(memmem(rest.data(), rest.size(), needle.data(), needle.size()));
  charge((found != nullptr ? static_cast<size_t>(found - rest.data()) : rest.size()) / 4);
  if (found == nullptr) return return_no_match(lua);
  push_range(lua, subject, {found, needle.size()});
  return 2;
}

int string_find(lua_State* lua) {
  const BytesView subject = check_bytes(lua, 1);
  BytesView pattern = check_pattern(lua);
  const size_t start = check_search_start(lua, subject);
  const bool is_plain = lua_toboolean(lua, 4) || pattern.find_first_of("^$*+?.([%-") == BytesView::npos;
  if (is_plain) return find_plain(lua, subject, start);
  const bool is_anchored = take_anchor(pattern);
  Matcher matcher(lua, subject, pattern);
  if (!search_between(matcher, start, is_anchored ? start : subject.size())) return return_no_match(lua);
  push_range(lua, subject, matcher.whole());
  return matcher.capture_count() == 0 ? 2 : 2 + matcher.push_captures();
}

int string_match(lua_State* lua) {
  const BytesView subject = check_bytes(lua, 1);
  BytesView pattern = check_pattern(lua);
  const size_t start = check_search_start(lua, subject);
  const bool is_anchored = take_anchor(pattern);
  Matcher matcher(lua, subject, pattern);
  if (!search_between(matcher, start, is_anchored ? start : subject.size())) return return_no_match(lua);
  return matcher.push_captures();
}

int next_gmatch(lua_State* lua) {
  constexpr int subject_upvalue = lua_upvalueindex(1);
  constexpr int pattern_upvalue = lua_upvalueindex(2);
  constexpr int start_upvalue = lua_upvalueindex(3);
  const BytesView subject = to_bytes(lua, subject_upvalue);
  Matcher matcher(lua, subject, to_bytes(lua, pattern_upvalue));
  const auto end = search_between(matcher, static_cast<size_t>(lua_tointeger(lua, start_upvalue)), subject.size());
  if (!end) return 0;
  lua_pushinteger(lua, static_cast<lua_Integer>(matcher.whole().empty() ? *end + 1 : *end));
  lua_replace(lua, start_upvalue);
  return matcher.push_captures();
}

int string_gmatch(lua_State* lua) {
  check_bytes(lua, 1);
  const BytesView pattern = check_pattern(lua);
  lua_pushvalue(lua, 1);
  push_bytes(lua, pattern);
  lua_pushinteger(lua, 0);
  lua_pushcclosure(lua, next_gmatch, 3);
  return 1;
}

void add_to_result(luaL_Buffer& result, BytesView bytes) {
  charge(bytes.size() / 2);
  luaL_addlstring(&result, bytes.data(), bytes.size());
}

/// Adds gsub's argument 3, a string in which %0 to %9 stand for the match and its captures.
void add_expanded(lua_State* lua, const Matcher& matcher, luaL_Buffer& result) {
  const BytesView replacement = to_bytes(lua, 3);
  charge(replacement.size());
  for (size_t at = 0; at < replacement.size(); ++at) {
    const bool is_escape = replacement[at] == '%';
    if (is_escape) ++at;
    const char letter = at < replacement.size() ? replacement[at] : '\0';
    if (!is_escape || !is_digit(letter)) {
      luaL_addchar(&result, letter);
    } else if (letter == '0') {
      add_to_result(result, matcher.whole());
    } else {
      matcher.push_capture(letter - '1');
      luaL_addvalue(&result);
    }
  }
}

void add_replacement(lua_State* lua, const Matcher& matcher, luaL_Buffer& result) {
  if (lua_isstring(lua, 3)) return add_expanded(lua, matcher, result);
  if (lua_isfunction(lua, 3)) {
    lua_pushvalue(lua, 3);
    lua_call(lua, matcher.push_captures(), 1);
  } else {
    matcher.push_capture(0);
    lua_gettable(lua, 3);
  }
  if (!lua_toboolean(lua, -1)) {
    lua_pop(lua, 1);
    return add_to_result(result, matcher.whole());
  }
  if (!lua_isstring(lua, -1)) raise_error(lua, "invalid replacement value (a %s)", luaL_typename(lua, -1));
  luaL_addvalue(&result);
}

int string_gsub(lua_State* lua) {
  const BytesView subject = check_bytes(lua, 1);
  BytesView pattern = check_pattern(lua);
  const int count_max = luaL_optint(lua, 4, INT32_MAX);
  const bool can_replace = lua_isstring(lua, 3) || lua_isfunction(lua, 3) || lua_istable(lua, 3);
  luaL_argcheck(lua, can_replace, 3, "string/function/table expected");
  const size_t last_start = take_anchor(pattern) ? 0 : subject.size();
  Matcher matcher(lua, subject, pattern);
  luaL_Buffer result;
  luaL_buffinit(lua, &result);
  size_t copied = 0;
  int count = 0;
  for (size_t start = 0; count < count_max; ++count) {
    const auto end = search_between(matcher, start, last_start);
    if (!end) break;
    add_to_result(result, subject.substr(copied, *end - matcher.whole().size() - copied));
    add_replacement(lua, matcher, result);
    copied = *end;
    start = matcher.whole().empty() ? *end + 1 : *end;
  }
  add_to_result(result, subject.substr(copied));
  luaL_pushresult(&result);
  lua_pushinteger(lua, count);
  return 2;
}

}  // namespace

void add_patterns(lua_State* lua) {
  set_functions(lua, {{"find", string_find},
                      {"match", string_match},
                      {"gmatch", string_gmatch},
                      {"gfind", string_gmatch},
                      {"gsub", string_gsub}});
}

}  // namespace asterism::keys::script
