#include "services/queues/message/field_table.h"

#include <cmath>
#include <map>

#include "engine/base/assert.h"

namespace asterism::queues {

namespace {

constexpr bool has_length(char type) { return type == 'S' || type == 'x' || type == 'A' || type == 'F'; }

std::optional<size_t> fixed_size(char type) {
  const auto is_in = [type](std::string_view letters) { return letters.contains(type); };
  if (type == 'V') return 0;
  if (is_in("tbB")) return 1;
  if (is_in("suU")) return 2;
  if (is_in("Iif")) return 4;
  if (type == 'D') return 5;
  if (is_in("lLdT")) return 8;
  return std::nullopt;
}

struct FieldView {
  char type = 'V';
  BytesView content{};

  Field copy() const { return {.type = type, .content = Bytes(content)}; }
};

FieldView read_field(ByteReader& in) {
  const auto type = static_cast<char>(in.u8());
  if (has_length(type)) return {.type = type, .content = in.raw(in.u32_be())};
  const std::optional<size_t> size = fixed_size(type);
  if (!size) in.fail();
  return {.type = type, .content = in.raw(size.value_or(0))};
}

void write_field(ByteWriter& out, const Field& field) {
  out.u8(static_cast<uint8_t>(field.type));
  if (has_length(field.type)) out.u32_be(static_cast<uint32_t>(field.content.size()));
  out.raw(field.content);
}

bool is_well_formed(FieldView field, size_t depth) {
  if (field.type != 'A' && field.type != 'F') return true;
  if (depth > FieldTable::depth_max) return false;
  ByteReader in(field.content);
  while (!in.at_end()) {
    if (field.type == 'F') in.raw(in.u8());
    if (!is_well_formed(read_field(in), depth + 1)) return false;
  }
  return !in.failed();
}

Field of_64_bits(char type, uint64_t bits) {
  Field field{.type = type};
  ByteWriter(field.content).u64_be(bits);
  return field;
}

}  // namespace

Field Field::of_integer(int64_t number) { return of_64_bits('l', static_cast<uint64_t>(number)); }
Field Field::of_real(double number) { return of_64_bits('d', std::bit_cast<uint64_t>(number)); }
Field Field::of_time(uint64_t seconds) { return of_64_bits('T', seconds); }

Field Field::of_array(const std::vector<Field>& items) {
  Field field{.type = 'A'};
  ByteWriter out(field.content);
  for (const Field& item : items) write_field(out, item);
  return field;
}

std::optional<BytesView> Field::text() const {
  if (type != 'S' && type != 'x') return std::nullopt;
  return content;
}

std::optional<bool> Field::flag() const {
  if (type != 't') return std::nullopt;
  return ByteReader(content).u8() != 0;
}

std::optional<int64_t> Field::integer() const {
  ByteReader in(content);
  switch (type) {
    case 'b':
      return static_cast<int8_t>(in.u8());
    case 'B':
      return in.u8();
    case 's':
    case 'U':
      return static_cast<int16_t>(in.u16_be());
    case 'u':
      return in.u16_be();
    case 'I':
      return static_cast<int32_t>(in.u32_be());
    case 'i':
      return in.u32_be();
    case 'l':
    case 'L':
    case 'T':
      return static_cast<int64_t>(in.u64_be());
    default:
      return std::nullopt;
  }
}

std::optional<double> Field::real() const {
  ByteReader in(content);
  if (type == 'f') return std::bit_cast<float>(in.u32_be());
  if (type == 'd') return std::bit_cast<double>(in.u64_be());
  if (type != 'D') return std::nullopt;
  const uint8_t scale = in.u8();
  return static_cast<int32_t>(in.u32_be()) / std::pow(10.0, scale);
}

std::vector<Field> Field::items() const {
  std::vector<Field> found;
  for (ByteReader in(type == 'A' ? content : BytesView()); !in.at_end();) found.push_back(read_field(in).copy());
  return found;
}

bool Field::operator==(const Field& other) const {
  if (integer() || other.integer()) return integer() == other.integer();
  if (text() || other.text()) return text() == other.text();
  return type == other.type && content == other.content;
}

Result<FieldTable> FieldTable::decode(BytesView bytes) {
  if (!is_well_formed({.type = 'F', .content = bytes}, 1))
    return fail(ErrorCode::corrupt, "a field table is malformed, or nests deeper than {} levels", depth_max);
  FieldTable table;
  for (ByteReader in(bytes); !in.at_end();) {
    const BytesView name = in.raw(in.u8());
    table.entries.emplace_back(name, read_field(in).copy());
  }
  return table;
}

FieldTable FieldTable::in(const Field& field) {
  return field.type == 'F' ? decode(field.content).value_or(FieldTable()) : FieldTable();
}

Bytes FieldTable::encode() const {
  Bytes bytes;
  ByteWriter out(bytes);
  for (const auto& [name, value] : entries) {
    ASSERT(name.size() <= UINT8_MAX);
    out.u8(static_cast<uint8_t>(name.size()));
    out.raw(name);
    write_field(out, value);
  }
  return bytes;
}

const Field* FieldTable::find(BytesView name) const {
  for (const auto& [each, value] : entries)
    if (each == name) return &value;
  return nullptr;
}

BytesView FieldTable::text(BytesView name) const {
  const Field* found = find(name);
  return found != nullptr ? found->text().value_or("") : "";
}

void FieldTable::set(BytesView name, Field value) {
  erase(name);
  entries.emplace_back(name, std::move(value));
}

void FieldTable::erase(BytesView name) {
  std::erase_if(entries, [name](const auto& entry) { return entry.first == name; });
}

void FieldTable::sort() {
  const std::multimap<Bytes, Field> sorted(entries.begin(), entries.end());
  entries.assign(sorted.begin(), sorted.end());
}

}  // namespace asterism::queues
