// The library `struct`: numbers and strings in binary layouts. Native sizes and byte order are those of x86-64.
#include <algorithm>
#include <array>
#include <optional>

#include "engine/base/ascii.h"
#include "services/keys/script/libraries.h"
#include "services/keys/script/session.h"

namespace asterism::keys::script {

namespace {

constexpr size_t struct_integer_bytes_max = 32;

struct StructField {
  enum Kind { signed_integer, unsigned_integer, real, zero_byte, characters, terminated_string } kind;
  size_t size;  // 0 where the data decide it
  size_t padding = 0;
  bool is_big_endian = false;
};

/// Reads the format in argument 1.
class StructFormat {
 public:
  explicit StructFormat(lua_State* lua) : lua_(lua), rest_(before_zero(check_bytes(lua, 1))) {
    charge(4 * rest_.size());
  }

  /// The next field, which follows `position` bytes.
  std::optional<StructField> next(size_t position) {
    while (!rest_.empty()) {
      const char option = rest_.front();
      rest_.remove_prefix(1);
      std::optional<StructField> field = field_of(option);
      if (!field) {
        apply_setting(option);
        continue;
      }
      field->is_big_endian = is_big_endian_;
      if (field->size > 0 && field->kind != StructField::characters) {
        // As in Redis, the mask is also used for a size that is no power of two.
        const size_t unit = std::min(field->size, alignment_);
        field->padding = (unit - (position & (unit - 1))) & (unit - 1);
      }
      return field;
    }
    return std::nullopt;
  }

 private:
  std::optional<StructField> field_of(char option) {
    const auto integer = to_lower(option) == option ? StructField::signed_integer : StructField::unsigned_integer;
    if (to_lower(option) == 'b') return StructField{integer, 1};
    if (to_lower(option) == 'h') return StructField{integer, 2};
    if (to_lower(option) == 'l' || option == 'T') return StructField{integer, 8};
    if (to_lower(option) == 'i') return StructField{integer, take_integer_size()};
    if (option == 'f') return StructField{StructField::real, 4};
    if (option == 'd') return StructField{StructField::real, 8};
    if (option == 'x') return StructField{StructField::zero_byte, 1};
    if (option == 'c') return StructField{StructField::characters, take_size(1)};
    if (option == 's') return StructField{StructField::terminated_string, 0};
    return std::nullopt;
  }

  void apply_setting(char option) {
    if (option == '<' || option == '>') {
      is_big_endian_ = option == '>';
    } else if (option == '!') {
      alignment_ = take_size(8);
      if (!std::has_single_bit(alignment_))
        raise_error(lua_, "alignment %d is not a power of 2", static_cast<int>(alignment_));
    } else if (option != ' ') {
      luaL_argerror(lua_, 1, lua_pushfstring(lua_, "invalid format option '%c'", option));
    }
  }

  size_t take_size(size_t by_default) {
    if (rest_.empty() || !is_digit(rest_.front())) return by_default;
    size_t size = 0;
    for (; !rest_.empty() && is_digit(rest_.front()); rest_.remove_prefix(1)) {
      size = 10 * size + static_cast<size_t>(rest_.front() - '0');
      if (size > INT32_MAX) raise_error(lua_, "integral size overflow");
    }
    return size;
  }

  size_t take_integer_size() {
    const size_t size = take_size(4);
    if (size > struct_integer_bytes_max)
      raise_error(lua_, "integral size %d is larger than limit of %d", static_cast<int>(size),
                  static_cast<int>(struct_integer_bytes_max));
    return size;
  }

  lua_State* lua_;
  BytesView rest_;
  size_t alignment_ = 1;
  bool is_big_endian_ = false;
};

uint64_t bits_of_field(const StructField& field, double number) {
  if (field.kind == StructField::real)
    return field.size == 4 ? std::bit_cast<uint32_t>(static_cast<float>(number)) : std::bit_cast<uint64_t>(number);
  if (number >= 0x1p64) return 0;
  return number >= 0 ? static_cast<uint64_t>(number) : static_cast<uint64_t>(to_int64(number));
}

void append_field_bits(const StructField& field, uint64_t bits) {
  std::array<char, struct_integer_bytes_max> bytes{};
  store_little_endian(bytes.data(), bits);
  if (field.is_big_endian) std::reverse(bytes.data(), bytes.data() + field.size);
  append_text({bytes.data(), field.size});
}

void append_zeros(size_t count) { append_field_bits({StructField::zero_byte, count}, 0); }

int struct_pack(lua_State* lua) {
  StructFormat format(lua);
  // As in Redis, the first missing argument is reported as nil.
  lua_pushnil(lua);
  session().text.clear();
  int argument = 2;
  while (const auto field = format.next(session().text.size())) {
    append_zeros(field->padding);
    if (field->kind == StructField::zero_byte) {
      append_zeros(1);
    } else if (field->kind == StructField::characters || field->kind == StructField::terminated_string) {
      const BytesView string = check_bytes(lua, argument++);
      luaL_argcheck(lua, string.size() >= field->size, argument, "string too short");
      append_text(field->size == 0 ? string : string.substr(0, field->size));
      if (field->kind == StructField::terminated_string) append_zeros(1);
    } else {
      append_field_bits(*field, bits_of_field(*field, luaL_checknumber(lua, argument++)));
    }
  }
  push_bytes(lua, session().text);
  return 1;
}

double number_of_field(const StructField& field, BytesView bytes) {
  uint64_t bits = 0;
  for (size_t read = 0; read < field.size; ++read)
    bits = bits << 8 | static_cast<uint8_t>(bytes[field.is_big_endian ? read : field.size - 1 - read]);
  if (field.kind == StructField::real)
    return field.size == 4 ? std::bit_cast<float>(static_cast<uint32_t>(bits)) : std::bit_cast<double>(bits);
  if (field.kind == StructField::unsigned_integer || field.size == 0) return static_cast<double>(bits);
  const size_t unused_bits = 64 - 8 * std::min<size_t>(field.size, 8);
  return static_cast<double>(static_cast<int64_t>(bits << unused_bits) >> unused_bits);
}

/// The option c0 takes its size from the result before it, and replaces that.
size_t pop_previous_size(lua_State* lua, bool has_result) {
  if (!has_result || !lua_isnumber(lua, -1)) raise_error(lua, "format 'c0' needs a previous size");
  const auto size = static_cast<size_t>(to_int64(lua_tonumber(lua, -1)));
  lua_pop(lua, 1);
  return size;
}

int struct_unpack(lua_State* lua) {
  StructFormat format(lua);
  const BytesView data = check_bytes(lua, 2);
  const lua_Integer start = luaL_optinteger(lua, 3, 1);
  luaL_argcheck(lua, start != 0, 3, "offset must be 1 or greater");
  luaL_argcheck(lua, start > 0, 2, "data string too short");
  auto position = static_cast<size_t>(start - 1);
  const int arguments = lua_gettop(lua);
  while (auto field = format.next(position)) {
    position += field->padding;
    luaL_checkstack(lua, 2, "too many results");
    if (field->kind == StructField::characters && field->size == 0)
      field->size = pop_previous_size(lua, lua_gettop(lua) > arguments);
    luaL_argcheck(lua, position <= data.size() && field->size <= data.size() - position, 2, "data string too short");
    const BytesView rest = data.substr(position);
    if (field->kind == StructField::terminated_string) {
      const BytesView string = before_zero(rest);
      charge_bytes(string.size());
      if (string.size() == rest.size()) raise_error(lua, "unfinished string in data");
      push_bytes(lua, string);
      field->size = string.size() + 1;
    } else if (field->kind == StructField::characters) {
      push_bytes(lua, rest.substr(0, field->size));
    } else if (field->kind != StructField::zero_byte) {
      lua_pushnumber(lua, number_of_field(*field, rest));
    }
    position += field->size;
  }
  lua_pushnumber(lua, static_cast<double>(position + 1));
  return lua_gettop(lua) - arguments;
}

int struct_size(lua_State* lua) {
  StructFormat format(lua);
  size_t size = 0;
  while (const auto field = format.next(size)) {
    luaL_argcheck(lua, field->kind != StructField::terminated_string, 1, "option 's' has no fixed size");
    luaL_argcheck(lua, field->kind != StructField::characters || field->size > 0, 1, "option 'c0' has no fixed size");
    size += field->padding + field->size;
  }
  lua_pushnumber(lua, static_cast<double>(size));
  return 1;
}

}  // namespace

void add_struct(lua_State* lua) {
  set_functions(lua, {{"pack", struct_pack}, {"unpack", struct_unpack}, {"size", struct_size}});
}

}  // namespace asterism::keys::script
