// Protocol buffers field by field, for formats whose bytes are prescribed. Pure.
#pragma once

#include <optional>

#include "engine/base/bytes.h"

namespace asterism::content {

struct ProtoField {
  enum class Type : uint8_t { varint = 0, fixed64 = 1, bytes = 2, fixed32 = 5 };

  uint64_t number = 0;
  Type type = Type::varint;
  uint64_t value = 0;  // unless it has bytes
  BytesView bytes{};   // within the reader's input

  bool is_number(uint64_t wanted) const { return number == wanted && type == Type::varint; }
  bool is_bytes(uint64_t wanted) const { return number == wanted && type == Type::bytes; }
};

/// None at the end, and if the field is malformed, which fails the reader.
inline std::optional<ProtoField> read_field(ByteReader& in) {
  if (in.at_end()) return std::nullopt;
  const uint64_t tag = in.varint();
  ProtoField field{.number = tag >> 3, .type = static_cast<ProtoField::Type>(tag & 7)};
  if (field.type == ProtoField::Type::varint)
    field.value = in.varint();
  else if (field.type == ProtoField::Type::bytes)
    field.bytes = in.sized();
  else if (field.type == ProtoField::Type::fixed64)
    field.value = in.u64_le();
  else if (field.type == ProtoField::Type::fixed32)
    field.value = in.u32_le();
  else
    in.fail();
  return in.failed() ? std::nullopt : std::optional(field);
}

inline void write_tag(ByteWriter& out, uint64_t number, ProtoField::Type type) {
  out.varint(number << 3 | static_cast<uint64_t>(type));
}

inline void write_number_field(ByteWriter& out, uint64_t number, uint64_t value) {
  write_tag(out, number, ProtoField::Type::varint);
  out.varint(value);
}

inline void write_bytes_field(ByteWriter& out, uint64_t number, BytesView bytes) {
  write_tag(out, number, ProtoField::Type::bytes);
  out.sized(bytes);
}

}  // namespace asterism::content
