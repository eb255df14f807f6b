#include "services/queues/openwire/wire.h"

#include <algorithm>

#include "engine/base/utf8.h"

namespace asterism::queues::openwire {

namespace {

enum class Primitive : uint8_t {
  null = 0,
  boolean = 1,
  byte = 2,
  character = 3,
  int16 = 4,
  int32 = 5,
  int64 = 6,
  float64 = 7,
  float32 = 8,
  text = 9,
  bytes = 10,
  map = 11,
  list = 12,
  long_text = 13,
};

/// A primitive that has the same bytes as a type of field tables.
struct FixedPrimitive {
  Primitive primitive;
  char letter;
  size_t size;
};
constexpr FixedPrimitive fixed_primitives[] = {{Primitive::null, 'V', 0},    {Primitive::boolean, 't', 1},
                                               {Primitive::byte, 'b', 1},    {Primitive::int16, 's', 2},
                                               {Primitive::int32, 'I', 4},   {Primitive::int64, 'l', 8},
                                               {Primitive::float32, 'f', 4}, {Primitive::float64, 'd', 8}};

constexpr size_t nesting_max = 16;
constexpr BytesView java_zero = "\xC0\x80";
constexpr uint32_t high_surrogate = 0xD800, low_surrogate = 0xDC00, surrogate_mask = 0x3FF, first_paired = 0x10000;

/// 0 unless the text has an encoding of that size at that place.
uint32_t code_point_at(BytesView text, size_t at, size_t size) {
  if (at + size > text.size()) return 0;
  const auto lead = static_cast<uint8_t>(text[at]);
  if (std::cmp_not_equal(std::countl_one(lead), size)) return 0;
  uint32_t point = lead & 0x7FU >> size;
  for (const char each : text.substr(at + 1, size - 1)) {
    if (!is_continuation(each)) return 0;
    point = point << 6 | (each & 0x3F);
  }
  return point;
}

Bytes text_of_character(uint16_t unit) {
  Bytes text;
  append_code_point(text, unit);
  return text;
}

void write_short_text(Writer& out, BytesView text) {
  const Bytes valid = to_utf8(text);
  Bytes encoded = to_java_utf(valid);
  if (encoded.size() > UINT16_MAX) encoded = to_java_utf(cut_utf8(valid, UINT16_MAX / 2));
  out.u16_be(static_cast<uint16_t>(encoded.size()));
  out.raw(encoded);
}

Result<FieldTable> read_map(Reader& in, size_t depth);

Result<Field> read_primitive(Reader& in, size_t depth) {
  if (depth > nesting_max) return fail(ErrorCode::too_large, "properties are nested at most {} deep", nesting_max);
  const auto primitive = static_cast<Primitive>(in.u8());
  for (const FixedPrimitive& each : fixed_primitives)
    if (each.primitive == primitive) return Field{.type = each.letter, .content = Bytes(in.raw(each.size))};
  if (primitive == Primitive::character) return Field::of_text(text_of_character(in.u16_be()));
  if (primitive == Primitive::text) return Field::of_text(from_java_utf(in.raw(in.u16_be())));
  if (primitive == Primitive::long_text) return Field::of_text(from_java_utf(in.raw(in.u32_be())));
  if (primitive == Primitive::bytes) return Field{.type = 'x', .content = Bytes(in.raw(in.u32_be()))};
  if (primitive == Primitive::map) {
    TRY(const FieldTable table, read_map(in, depth + 1));
    return table.as_field();
  }
  if (primitive != Primitive::list) return fail(ErrorCode::corrupt, "a property has an unknown type");
  std::vector<Field> items;
  for (int32_t left = in.i32(); left > 0 && !in.failed(); --left) {
    TRY(Field item, read_primitive(in, depth + 1));
    items.push_back(std::move(item));
  }
  return Field::of_array(items);
}

Result<FieldTable> read_map(Reader& in, size_t depth) {
  FieldTable table;
  for (int32_t left = in.i32(); left > 0 && !in.failed(); --left) {
    Bytes name = from_java_utf(in.raw(in.u16_be()));
    if (name.size() > UINT8_MAX) return fail(ErrorCode::too_large, "the name of a property has at most 255 bytes");
    TRY(Field value, read_primitive(in, depth));
    table.entries.emplace_back(std::move(name), std::move(value));
  }
  if (in.failed()) return fail(ErrorCode::corrupt, "properties are malformed");
  return table;
}

void write_primitive(Writer& out, const Field& field) {
  const auto begin = [&](Primitive primitive) { out.u8(static_cast<uint8_t>(primitive)); };
  const auto* fixed = std::ranges::find(fixed_primitives, field.type, &FixedPrimitive::letter);
  if (fixed != std::end(fixed_primitives)) {
    begin(fixed->primitive);
    out.raw(field.content);
  } else if (field.integer()) {
    write_primitive(out, Field::of_integer(*field.integer()));
  } else if (field.real()) {
    write_primitive(out, Field::of_real(*field.real()));
  } else if (field.type == 'F') {
    begin(Primitive::map);
    out.raw(encode_map(FieldTable::in(field)));
  } else if (field.type == 'A') {
    const std::vector<Field> items = field.items();
    begin(Primitive::list);
    out.u32_be(static_cast<uint32_t>(items.size()));
    for (const Field& item : items) write_primitive(out, item);
  } else {
    // Clients write these texts in Java's UTF-8, but read them as standard UTF-8.
    begin(field.type == 'S' ? Primitive::long_text : Primitive::bytes);
    out.u32_be(static_cast<uint32_t>(field.content.size()));
    out.raw(field.content);
  }
}

}  // namespace

Bytes from_java_utf(BytesView text) {
  if (!text.contains(java_zero.front()) && !text.contains('\xED')) return Bytes(text);
  Bytes out;
  for (size_t at = 0; at < text.size();) {
    const uint32_t high = code_point_at(text, at, 3);
    if (is_high_surrogate(high) && is_low_surrogate(code_point_at(text, at + 3, 3))) {
      append_code_point(out, from_surrogates(high, code_point_at(text, at + 3, 3)));
      at += 6;
    } else if (text.substr(at).starts_with(java_zero)) {
      out += '\0';
      at += java_zero.size();
    } else {
      out += text[at++];
    }
  }
  return out;
}

Bytes to_java_utf(BytesView text) {
  const auto differs = [](char each) { return each == '\0' || static_cast<uint8_t>(each) >= 0xF0; };
  if (std::ranges::none_of(text, differs)) return Bytes(text);
  Bytes out;
  for (size_t at = 0; at < text.size(); ++at) {
    if (const uint32_t point = code_point_at(text, at, 4); point >= first_paired && point <= 0x10FFFF) {
      append_code_point(out, high_surrogate | (point - first_paired) >> 10);
      append_code_point(out, low_surrogate | (point & surrogate_mask));
      at += 3;
    } else if (text[at] == '\0') {
      out += java_zero;
    } else {
      out += text[at];
    }
  }
  return out;
}

std::optional<Bytes> Reader::text() {
  if (!flag()) return std::nullopt;
  return from_java_utf(raw(u16_be()));
}

std::optional<BytesView> Reader::bytes() {
  if (!flag()) return std::nullopt;
  return raw(u32_be());
}

void Writer::text(std::optional<BytesView> value) {
  flag(value.has_value());
  if (value) write_short_text(*this, *value);
}

void Writer::bytes(std::optional<BytesView> value) {
  flag(value.has_value());
  if (!value) return;
  u32_be(static_cast<uint32_t>(value->size()));
  raw(*value);
}

Result<FieldTable> decode_map(BytesView bytes) {
  Reader in(bytes);
  return read_map(in, 0);
}

Bytes encode_map(const FieldTable& table) {
  Bytes bytes;
  Writer out(bytes);
  out.u32_be(static_cast<uint32_t>(table.entries.size()));
  for (const auto& [name, field] : table.entries) {
    write_short_text(out, name);
    write_primitive(out, field);
  }
  return bytes;
}

Bytes encode_stream(const std::vector<Field>& items) {
  Bytes bytes;
  Writer out(bytes);
  for (const Field& item : items) {
    // Here clients read texts in Java's UTF-8.
    write_primitive(out, item.type == 'S' ? Field::of_text(to_java_utf(item.content)) : item);
  }
  return bytes;
}

std::optional<Frame> FrameDecoder::take(BytesView& in, size_t bytes_max) {
  const size_t skipped = std::min(bytes_to_skip_, in.size());
  bytes_to_skip_ -= skipped;
  in.remove_prefix(skipped);
  Reader reader(in);
  const size_t size = reader.u32_be();
  const bool is_cut = size > bytes_max;
  const BytesView bytes = reader.raw(is_cut ? Frame::head_bytes : size);
  if (reader.failed()) return std::nullopt;
  bytes_to_skip_ = size - bytes.size();
  in = reader.rest();
  return Frame{.bytes = bytes, .is_cut = is_cut};
}

}  // namespace asterism::queues::openwire
