#include "services/keys/rdb/rdb_output.h"

#include <fmt/format.h>
#include <isa-l/crc64.h>

#include <cmath>

namespace asterism::rdb {

uint64_t checksum_of(BytesView bytes, uint64_t before) {
  // ISA-L inverts the sum before and after, and Redis does not.
  return ~crc64_jones_refl(~before, reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size());
}

void Output::length(uint64_t number) {
  if (number < 1 << 6) return u8(static_cast<uint8_t>(number));
  if (number < 1 << 14) return u16_be(static_cast<uint16_t>(0x4000 | number));
  u8(number <= UINT32_MAX ? 0x80 : 0x81);
  number <= UINT32_MAX ? u32_be(static_cast<uint32_t>(number)) : u64_be(number);
}

void Output::string(BytesView bytes) {
  length(bytes.size());
  raw(bytes);
}

void Output::score(double number) {
  if (std::isinf(number)) return u8(number > 0 ? 254 : 255);
  const std::string text = fmt::to_string(number);
  u8(static_cast<uint8_t>(text.size()));
  raw(text);
}

void Listpack::add(int64_t number) {
  const size_t start = elements_.size();
  ByteWriter out(elements_);
  if (number >= 0 && number < 128) {
    out.u8(static_cast<uint8_t>(number));
  } else if (std::in_range<int16_t>(number)) {
    out.u8(0xf1);
    out.u16_le(static_cast<uint16_t>(number));
  } else {
    out.u8(0xf4);
    out.u64_le(static_cast<uint64_t>(number));
  }
  end_element(start);
}

void Listpack::add(BytesView text) {
  const size_t start = elements_.size();
  ByteWriter out(elements_);
  if (text.size() < 1 << 6) {
    out.u8(static_cast<uint8_t>(0x80 | text.size()));
  } else if (text.size() < 1 << 12) {
    out.u16_be(static_cast<uint16_t>(0xe000 | text.size()));
  } else {
    out.u8(0xf0);
    out.u32_le(static_cast<uint32_t>(text.size()));
  }
  out.raw(text);
  end_element(start);
}

/// The size is read backwards, 7 bits a byte. All but its first byte have the high bit.
void Listpack::end_element(size_t start) {
  const size_t size = elements_.size() - start, bytes = listpack_trailer_bytes(size);
  for (size_t i = 0; i < bytes; ++i)
    elements_ += static_cast<char>((size >> 7 * (bytes - 1 - i) & 127) | (i > 0 ? 128 : 0));
  ++count_;
}

Bytes Listpack::finish() const {
  constexpr size_t frame_bytes = 7;
  Bytes packed;
  ByteWriter out(packed);
  out.u32_le(static_cast<uint32_t>(elements_.size() + frame_bytes));
  out.u16_le(static_cast<uint16_t>(std::min<size_t>(count_, UINT16_MAX)));
  out.raw(elements_);
  out.u8(0xff);
  return packed;
}

Bytes file_header(uint16_t version) { return fmt::format("REDIS{:04}", version); }

Bytes file_end(uint64_t checksum) {
  Bytes end(1, static_cast<char>(record::end));
  ByteWriter(end).u64_le(checksum_of(end, checksum));
  return end;
}

void seal_payload(Bytes& payload, uint16_t version) {
  ByteWriter(payload).u16_le(version);
  ByteWriter(payload).u64_le(checksum_of(payload));
}

std::optional<BytesView> open_payload(BytesView payload) {
  constexpr size_t seal_bytes = sizeof(uint16_t) + sizeof(uint64_t);
  if (payload.size() < seal_bytes) return std::nullopt;
  ByteReader seal(payload.substr(payload.size() - seal_bytes));
  if (const uint16_t version = seal.u16_le(); version > version_max && version != valkey_version) return std::nullopt;
  if (seal.u64_le() != checksum_of(payload.substr(0, payload.size() - sizeof(uint64_t)))) return std::nullopt;
  return payload.substr(0, payload.size() - seal_bytes);
}

}  // namespace asterism::rdb
