#include "services/databases/shards/routing/key_hash.h"

#include <algorithm>
#include <bit>
#include <charconv>

#include "engine/base/ascii.h"
#include "engine/base/parse_as.h"

namespace asterism::databases::shards {

namespace {

constexpr size_t uuid_bytes = 16;

struct KeyType {
  KeyKind kind;
  uint32_t oid;
  std::string_view name;
};
constexpr KeyType key_types[] = {{KeyKind::integer, 20, "int8"},   {KeyKind::integer, 21, "int2"},
                                 {KeyKind::integer, 23, "int4"},   {KeyKind::text, 25, "text"},
                                 {KeyKind::text, 1043, "varchar"}, {KeyKind::uuid, 2950, "uuid"}};

/// Bob Jenkins's lookup3.
struct Lookup3 {
  uint32_t a, b, c;

  static void mix_step(uint32_t& x, uint32_t& y, uint32_t z, int bits) {
    x = (x - y) ^ std::rotl(y, bits);
    y += z;
  }
  static void final_step(uint32_t& x, uint32_t y, int bits) { x = (x ^ y) - std::rotl(y, bits); }

  void mix() {
    mix_step(a, c, b, 4);
    mix_step(b, a, c, 6);
    mix_step(c, b, a, 8);
    mix_step(a, c, b, 16);
    mix_step(b, a, c, 19);
    mix_step(c, b, a, 4);
  }

  uint64_t finish() {
    final_step(c, b, 14);
    final_step(a, c, 11);
    final_step(b, a, 25);
    final_step(c, b, 16);
    final_step(a, c, 4);
    final_step(b, a, 14);
    final_step(c, b, 24);
    return uint64_t{b} << 32 | c;
  }
};

/// Little-endian, and filled up with zeros.
uint32_t word_at(BytesView bytes, size_t at) {
  uint32_t word = 0;
  for (size_t i = 0; i < 4 && at + i < bytes.size(); ++i)
    word |= uint32_t{static_cast<uint8_t>(bytes[at + i])} << 8 * i;
  return word;
}

KeyHash partition_hash(BytesView bytes) {
  constexpr uint64_t partition_seed = 0x7A5B22367996DCFD, first_column_offset = 0x49A0F4DD15E5A8E3;
  constexpr uint32_t start = 0x9E3779B9 + 3923095;
  constexpr size_t block_bytes = 12;
  const uint32_t initial = start + static_cast<uint32_t>(bytes.size());
  Lookup3 hash{.a = initial + static_cast<uint32_t>(partition_seed >> 32),
               .b = initial + static_cast<uint32_t>(partition_seed),
               .c = initial};
  hash.mix();
  for (; bytes.size() >= block_bytes; bytes.remove_prefix(block_bytes)) {
    hash.a += word_at(bytes, 0);
    hash.b += word_at(bytes, 4);
    hash.c += word_at(bytes, 8);
    hash.mix();
  }
  hash.a += word_at(bytes, 0);
  hash.b += word_at(bytes, 4);
  hash.c += word_at(bytes, 8) << 8;
  return hash.finish() + first_column_offset;
}

/// The fold gives a value the same hash in all three types of integers.
KeyHash hash_of_integer(int64_t value) {
  const auto high = static_cast<uint32_t>(value >> 32);
  const uint32_t word = static_cast<uint32_t>(value) ^ (value >= 0 ? high : ~high);
  char bytes[4];
  for (size_t i = 0; i < sizeof(bytes); ++i) bytes[i] = static_cast<char>(word >> 8 * i);
  return partition_hash({bytes, sizeof(bytes)});
}

std::optional<KeyHash> hash_of_digits(std::string_view text) {
  text = trim(text, " \t\n\r\f\v");
  if (text.starts_with('+')) text.remove_prefix(1);
  const auto value = parse_as<int64_t>(text);
  if (!value) return std::nullopt;
  return hash_of_integer(*value);
}

std::optional<KeyHash> hash_of_uuid(std::string_view text) {
  if (text.starts_with('{') && text.ends_with('}')) text = text.substr(1, text.size() - 2);
  Bytes value;
  while (text.size() >= 2 && value.size() < uuid_bytes) {
    uint8_t byte = 0;
    if (std::from_chars(text.begin(), text.begin() + 2, byte, 16).ptr != text.begin() + 2) return std::nullopt;
    value += static_cast<char>(byte);
    text.remove_prefix(text.substr(2).starts_with('-') ? 3 : 2);
  }
  if (!text.empty() || value.size() != uuid_bytes) return std::nullopt;
  return partition_hash(value);
}

}  // namespace

std::optional<KeyHash> hash_of_text(KeyKind kind, std::string_view text) {
  if (kind == KeyKind::integer) return hash_of_digits(text);
  if (kind == KeyKind::uuid) return hash_of_uuid(text);
  return partition_hash(text);
}

std::optional<KeyHash> hash_of_binary(KeyKind kind, BytesView value) {
  if (kind == KeyKind::uuid && value.size() != uuid_bytes) return std::nullopt;
  if (kind != KeyKind::integer) return partition_hash(value);
  if (value.size() == 2) return hash_of_integer(static_cast<int16_t>(load_big_endian<uint16_t>(value.data())));
  if (value.size() == 4) return hash_of_integer(static_cast<int32_t>(load_big_endian<uint32_t>(value.data())));
  if (value.size() == 8) return hash_of_integer(static_cast<int64_t>(load_big_endian<uint64_t>(value.data())));
  return std::nullopt;
}

std::string text_of_binary(KeyKind kind, BytesView value) {
  if (kind == KeyKind::text) return std::string(value);
  if (kind == KeyKind::uuid) {
    std::string text = to_hex(value);
    for (const size_t dash : {8, 13, 18, 23}) text.insert(dash, "-");
    return text;
  }
  int64_t number = static_cast<uint8_t>(value[0]) < 0x80 ? 0 : -1;
  for (const char byte : value) number = number * 256 + static_cast<uint8_t>(byte);
  return std::to_string(number);
}

bool is_of_kind(KeyKind kind, uint32_t type) {
  return std::ranges::any_of(key_types, [&](const KeyType& each) { return each.kind == kind && each.oid == type; });
}

bool is_of_kind(KeyKind kind, std::string_view type) {
  return std::ranges::any_of(key_types, [&](const KeyType& each) { return each.kind == kind && each.name == type; });
}

}  // namespace asterism::databases::shards
