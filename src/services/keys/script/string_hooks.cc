// Lua creates, compares and parses strings through these hooks (rename_lua.cmake), which charge by length.
#include <cstdlib>

#include "engine/base/hash.h"
#include "services/keys/script/lua_layout.h"
#include "services/keys/script/session.h"

namespace asterism::keys::script::layout {

namespace {

constexpr uint64_t string_instructions = 8;
constexpr size_t parsed_bytes_per_instruction = 2;
/// The collector has two whites, which take turns. A string of the other one is garbage that is not freed yet.
constexpr uint8_t both_whites = 3;

/// Lua's own hash skips bytes of strings from 32 bytes on, so that keys with a long prefix collide. Short strings get
/// the hash that they have in Redis, and with it the same order in `pairs`.
uint32_t hash_of_string(BytesView text) {
  constexpr size_t short_bytes_max = 64;
  if (text.size() > short_bytes_max) return static_cast<uint32_t>(xxh3(text));
  auto hash = static_cast<uint32_t>(text.size());
  for (auto byte = text.rbegin(); byte != text.rend(); ++byte)
    hash ^= (hash << 5) + (hash >> 2) + static_cast<uint8_t>(*byte);
  return hash;
}

String*& bucket_of(Shared& shared, uint32_t hash) {
  return shared.buckets[hash & static_cast<uint32_t>(shared.bucket_count - 1)];
}

String* add_string(lua_State* lua, BytesView text, uint32_t hash) {
  Shared& shared = *thread_of(lua).shared;
  auto* string = static_cast<String*>(luaM_realloc_(lua, nullptr, 0, sizeof(String) + text.size() + 1));
  String*& bucket = bucket_of(shared, hash);
  *string = {.next = bucket,
             .type = LUA_TSTRING,
             .colour = static_cast<uint8_t>(shared.current_white & both_whites),
             .reserved_word = 0,
             .hash = hash,
             .size = text.size()};
  char* bytes = reinterpret_cast<char*>(string + 1);
  text.copy(bytes, text.size());
  bytes[text.size()] = '\0';
  bucket = string;
  ++shared.string_count;
  if (shared.string_count > static_cast<uint32_t>(shared.bucket_count)) luaS_resize(lua, 2 * shared.bucket_count);
  return string;
}

}  // namespace

/// Returns the one string object with these bytes.
extern "C" String* lua51_hook_luaS_newlstr(lua_State* lua, const char* data, size_t size) {
  charge(string_instructions + size / bytes_per_instruction);
  const BytesView text(data, size);
  const uint32_t hash = hash_of_string(text);
  Shared& shared = *thread_of(lua).shared;
  for (String* string = bucket_of(shared, hash); string != nullptr; string = string->next) {
    charge(1);
    if (string->hash != hash) continue;
    charge_bytes(size);
    if (BytesView(reinterpret_cast<const char*>(string + 1), string->size) != text) continue;
    const bool is_garbage = (string->colour & ~shared.current_white & both_whites) != 0;
    if (is_garbage) string->colour ^= both_whites;
    return string;
  }
  return add_string(lua, text, hash);
}

/// Compares bytes, whatever the locale is.
extern "C" int lua51_hook_strcoll(const char* left, const char* right) {
  size_t same = 0;
  while (left[same] != '\0' && left[same] == right[same]) ++same;
  charge(1 + same / parsed_bytes_per_instruction);
  return static_cast<uint8_t>(left[same]) - static_cast<uint8_t>(right[same]);
}

extern "C" int lua51_hook_luaO_str2d(const char* text, double* number) {
  charge(string_instructions + std::strlen(text) / parsed_bytes_per_instruction);
  return luaO_str2d(text, number);
}

extern "C" unsigned long lua51_hook_strtoul(const char* text, char** end, int base) {
  charge(string_instructions + std::strlen(text) / parsed_bytes_per_instruction);
  return std::strtoul(text, end, base);
}

}  // namespace asterism::keys::script::layout
