// The library `bit`: operations on 32 bits, with signed results.
#include <algorithm>
#include <functional>

#include "services/keys/script/libraries.h"

namespace asterism::keys::script {

namespace {

/// The sum has the number, rounded and modulo 2^32, in its low bits.
uint32_t check_bits(lua_State* lua, int argument) {
  return static_cast<uint32_t>(std::bit_cast<uint64_t>(luaL_checknumber(lua, argument) + 0x1.8p52));
}

int return_bits(lua_State* lua, uint32_t bits) {
  lua_pushnumber(lua, static_cast<int32_t>(bits));
  return 1;
}

int bit_tobit(lua_State* lua) { return return_bits(lua, check_bits(lua, 1)); }
int bit_bnot(lua_State* lua) { return return_bits(lua, ~check_bits(lua, 1)); }
int bit_bswap(lua_State* lua) { return return_bits(lua, std::byteswap(check_bits(lua, 1))); }

template <class Operation>
int bit_fold(lua_State* lua) {
  uint32_t bits = check_bits(lua, 1);
  for (int argument = lua_gettop(lua); argument > 1; --argument) bits = Operation{}(bits, check_bits(lua, argument));
  return return_bits(lua, bits);
}

uint32_t shift_left(uint32_t bits, int count) { return bits << count; }
uint32_t shift_right(uint32_t bits, int count) { return bits >> count; }
uint32_t shift_right_signed(uint32_t bits, int count) {
  return static_cast<uint32_t>(static_cast<int32_t>(bits) >> count);
}
uint32_t rotate_left(uint32_t bits, int count) { return std::rotl(bits, count); }
uint32_t rotate_right(uint32_t bits, int count) { return std::rotr(bits, count); }

template <uint32_t (*shift)(uint32_t, int)>
int bit_shift(lua_State* lua) {
  const uint32_t bits = check_bits(lua, 1);
  return return_bits(lua, shift(bits, static_cast<int>(check_bits(lua, 2) & 31)));
}

/// A negative number of digits asks for capital letters.
int bit_tohex(lua_State* lua) {
  uint32_t bits = check_bits(lua, 1);
  char text[8];
  const int64_t asked = lua_isnone(lua, 2) ? 8 : static_cast<int32_t>(check_bits(lua, 2));
  const BytesView digits = asked < 0 ? "0123456789ABCDEF" : "0123456789abcdef";
  const size_t size = std::min(static_cast<size_t>(std::abs(asked)), sizeof text);
  for (size_t left = size; left > 0; --left) {
    text[left - 1] = digits[bits & 15];
    bits >>= 4;
  }
  push_bytes(lua, {text, size});
  return 1;
}

}  // namespace

void add_bit(lua_State* lua) {
  set_functions(lua, {{"tobit", bit_tobit},
                      {"bnot", bit_bnot},
                      {"bswap", bit_bswap},
                      {"band", bit_fold<std::bit_and<>>},
                      {"bor", bit_fold<std::bit_or<>>},
                      {"bxor", bit_fold<std::bit_xor<>>},
                      {"lshift", bit_shift<shift_left>},
                      {"rshift", bit_shift<shift_right>},
                      {"arshift", bit_shift<shift_right_signed>},
                      {"rol", bit_shift<rotate_left>},
                      {"ror", bit_shift<rotate_right>},
                      {"tohex", bit_tohex}});
}

}  // namespace asterism::keys::script
