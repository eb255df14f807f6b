// The library `cmsgpack`: MessagePack without the types bin and ext, as in Redis.
#include <algorithm>
#include <cfloat>
#include <cmath>

#include "services/keys/script/libraries.h"
#include "services/keys/script/session.h"

namespace asterism::keys::script {

namespace {

/// The first byte of a value. Within a family, each next byte doubles the width of the number that follows it.
namespace marker {
constexpr uint8_t small_map = 0x80, small_array = 0x90, small_string = 0xa0;
constexpr uint8_t nil = 0xc0, no = 0xc2, yes = 0xc3, float32 = 0xca, float64 = 0xcb;
constexpr uint8_t uint8 = 0xcc, uint64 = 0xcf, int8 = 0xd0, int64 = 0xd3;
constexpr uint8_t string8 = 0xd9, string32 = 0xdb, array16 = 0xdc, array32 = 0xdd, map16 = 0xde, map32 = 0xdf;
constexpr uint8_t small_negative = 0xe0;
}  // namespace marker

/// A table that is nested deeper is packed as nil, which also ends cycles.
constexpr int packed_depth_max = 16;

// Packing appends the value on top of the stack to the session's text, and leaves it there.

void pack_value(lua_State* lua, int depth);

void pack_marked(uint64_t first_byte, uint64_t number = 0, size_t width = 0) {
  char bytes[9] = {static_cast<char>(first_byte)};
  if (width > 0) store_big_endian(bytes + 1, number << (64 - 8 * width));
  append_text({bytes, 1 + width});
}

/// Uses the first member of the family that has room for `bits` bits.
void pack_in_family(uint8_t first_byte, size_t width, uint64_t number, int bits) {
  for (; 8 * width < static_cast<size_t>(bits); width *= 2) ++first_byte;
  pack_marked(first_byte, number, width);
}

void pack_size(uint64_t size, uint8_t small, uint64_t small_max, uint8_t family, size_t width) {
  if (size <= small_max) return pack_marked(small | size);
  pack_in_family(family, width, size, static_cast<int>(std::bit_width(size)));
}

void pack_number(double number) {
  const int64_t integer = to_int64(number);
  const auto bits = static_cast<uint64_t>(integer);
  if (static_cast<double>(integer) == number) {
    if (integer >= -32 && integer < 128) return pack_marked(bits);
    if (integer > 0) return pack_in_family(marker::uint8, 1, bits, static_cast<int>(std::bit_width(bits)));
    return pack_in_family(marker::int8, 1, bits, static_cast<int>(std::bit_width(~bits)) + 1);
  }
  const bool is_in_range = std::isinf(number) || std::abs(number) <= FLT_MAX;
  if (is_in_range && static_cast<float>(number) == number)
    return pack_marked(marker::float32, std::bit_cast<uint32_t>(static_cast<float>(number)), 4);
  pack_marked(marker::float64, std::bit_cast<uint64_t>(number), 8);
}

/// A table with exactly the keys 1 to n is an array.
void pack_table(lua_State* lua, int depth) {
  luaL_checkstack(lua, 4, "cmsgpack.pack");
  int count = 0;
  double greatest = 0;
  bool has_only_indexes = true;
  for (lua_pushnil(lua); lua_next(lua, -2); lua_pop(lua, 1)) {
    const double key = lua_type(lua, -2) == LUA_TNUMBER ? lua_tonumber(lua, -2) : 0;
    has_only_indexes = has_only_indexes && key >= 1 && std::floor(key) == key;
    greatest = std::max(greatest, key);
    ++count;
  }
  if (has_only_indexes && greatest == count) {
    pack_size(static_cast<uint64_t>(count), marker::small_array, 15, marker::array16, 2);
    for (int index = 1; index <= count; ++index) {
      lua_rawgeti(lua, -1, index);
      pack_value(lua, depth + 1);
      lua_pop(lua, 1);
    }
    return;
  }
  pack_size(static_cast<uint64_t>(count), marker::small_map, 15, marker::map16, 2);
  for (lua_pushnil(lua); lua_next(lua, -2); lua_pop(lua, 1)) {
    lua_pushvalue(lua, -2);
    pack_value(lua, depth + 1);
    lua_pop(lua, 1);
    pack_value(lua, depth + 1);
  }
}

void pack_value(lua_State* lua, int depth) {
  const int type = lua_type(lua, -1);
  if (type == LUA_TNUMBER) return pack_number(lua_tonumber(lua, -1));
  if (type == LUA_TBOOLEAN) return pack_marked(lua_toboolean(lua, -1) ? marker::yes : marker::no);
  if (type == LUA_TTABLE && depth < packed_depth_max) return pack_table(lua, depth);
  if (type != LUA_TSTRING) return pack_marked(marker::nil);
  const BytesView string = to_bytes(lua, -1);
  pack_size(string.size(), marker::small_string, 31, marker::string8, 1);
  append_text(string);
}

int cmsgpack_pack(lua_State* lua) {
  const int count = lua_gettop(lua);
  luaL_argcheck(lua, count > 0, 0, "MessagePack pack needs input.");
  session().text.clear();
  for (int argument = 1; argument <= count; ++argument) {
    lua_pushvalue(lua, argument);
    pack_value(lua, 0);
    lua_pop(lua, 1);
  }
  push_bytes(lua, session().text);
  return 1;
}

class Unpacker {
 public:
  Unpacker(lua_State* lua, BytesView packed) : lua_(lua), rest_(packed) {}

  size_t remaining() const { return rest_.size(); }

  void push_value(int depth) {
    charge(4);
    if (depth > codec_depth_max) raise_error(lua_, "Too many nested tables in input.");
    luaL_checkstack(lua_, 3, "too many return values at once; use unpack_one or unpack_limit instead.");
    const auto first = static_cast<uint8_t>(take_number(1));
    const auto is_between = [first](uint8_t least, uint8_t greatest) { return first >= least && first <= greatest; };
    if (first < marker::small_map || first >= marker::small_negative)
      return lua_pushnumber(lua_, static_cast<int8_t>(first));
    if (first < marker::small_array) return push_map(first - marker::small_map, depth);
    if (first < marker::small_string) return push_array(first - marker::small_array, depth);
    if (first < marker::nil) return push_bytes(lua_, take(first - marker::small_string));
    if (first == marker::nil) return lua_pushnil(lua_);
    if (is_between(marker::no, marker::yes)) return lua_pushboolean(lua_, first == marker::yes);
    if (first == marker::float32)
      return lua_pushnumber(lua_, std::bit_cast<float>(static_cast<uint32_t>(take_number(4))));
    if (first == marker::float64) return lua_pushnumber(lua_, std::bit_cast<double>(take_number(8)));
    // As in Redis, an unsigned number of 64 bits is read as a signed one.
    if (is_between(marker::uint8, marker::uint64))
      return lua_pushinteger(lua_, static_cast<int64_t>(take_number(1 << (first - marker::uint8))));
    if (is_between(marker::int8, marker::int64)) return push_signed(1 << (first - marker::int8));
    if (is_between(marker::string8, marker::string32))
      return push_bytes(lua_, take(take_number(1 << (first - marker::string8))));
    if (is_between(marker::array16, marker::array32))
      return push_array(take_number(2 << (first - marker::array16)), depth);
    if (is_between(marker::map16, marker::map32)) return push_map(take_number(2 << (first - marker::map16)), depth);
    raise_error(lua_, "Bad data format in input.");
  }

 private:
  BytesView take(uint64_t size) {
    if (size > rest_.size()) raise_error(lua_, "Missing bytes in input.");
    const BytesView taken = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return taken;
  }

  uint64_t take_number(size_t width) {
    uint64_t number = 0;
    for (const char byte : take(width)) number = number << 8 | static_cast<uint8_t>(byte);
    return number;
  }

  void push_signed(size_t width) {
    const size_t unused_bits = 64 - 8 * width;
    lua_pushinteger(lua_, static_cast<int64_t>(take_number(width) << unused_bits) >> unused_bits);
  }

  void push_array(uint64_t size, int depth) {
    lua_newtable(lua_);
    for (uint64_t index = 1; index <= size; ++index) {
      push_value(depth + 1);
      lua_rawseti(lua_, -2, static_cast<int>(index));
    }
  }

  void push_map(uint64_t size, int depth) {
    lua_newtable(lua_);
    for (; size > 0; --size) {
      push_value(depth + 1);
      push_value(depth + 1);
      lua_rawset(lua_, -3);
    }
  }

  lua_State* lua_;
  BytesView rest_;
};

/// Returns the next offset, or -1 at the end, and up to `limit` values. With both numbers 0, returns all values only.
int unpack_values(lua_State* lua, lua_Integer limit, lua_Integer offset) {
  const BytesView packed = check_bytes(lua, 1);
  const auto size = static_cast<int>(packed.size());
  // Redis's message has the size in the place of the limit.
  if (offset < 0 || limit < 0)
    raise_error(lua, "Invalid request to unpack with offset of %d and limit of %d.", static_cast<int>(offset), size);
  if (offset > size) raise_error(lua, "Start offset %d greater than input length %d.", static_cast<int>(offset), size);
  const bool unpacks_all = limit == 0 && offset == 0;
  lua_settop(lua, 1);
  Unpacker unpacker(lua, packed.substr(static_cast<size_t>(offset)));
  int count = 0;
  for (; unpacker.remaining() > 0 && (unpacks_all || count < limit); ++count) unpacker.push_value(0);
  if (unpacks_all) return count;
  lua_pushinteger(lua, unpacker.remaining() == 0 ? -1 : size - static_cast<int>(unpacker.remaining()));
  lua_insert(lua, 2);
  return count + 1;
}

int cmsgpack_unpack(lua_State* lua) { return unpack_values(lua, 0, 0); }

int cmsgpack_unpack_one(lua_State* lua) { return unpack_values(lua, 1, luaL_optinteger(lua, 2, 0)); }

int cmsgpack_unpack_limit(lua_State* lua) {
  const lua_Integer limit = luaL_checkinteger(lua, 2);
  return unpack_values(lua, limit, luaL_optinteger(lua, 3, 0));
}

}  // namespace

void add_cmsgpack(lua_State* lua) {
  set_functions(lua, {{"pack", cmsgpack_pack},
                      {"unpack", cmsgpack_unpack},
                      {"unpack_one", cmsgpack_unpack_one},
                      {"unpack_limit", cmsgpack_unpack_limit}});
}

}  // namespace asterism::keys::script
