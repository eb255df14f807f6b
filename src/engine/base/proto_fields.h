// Protocol buffers field by field, for the few messages that every request passes, for formats whose bytes are
// prescribed, and for users' schemas. Generated classes allocate and copy each field; these read views and write into
// one buffer. The bytes are the same as theirs if fields are written in the order of their numbers.
#pragma once

#include <utility>

#include "engine/base/bytes.h"

namespace asterism {

enum class WireType : uint8_t { varint = 0, fixed64 = 1, sized = 2, fixed32 = 5 };

///   for (ProtoReader field(bytes); field.next();) if (field.number() == 1) name = field.bytes();
class ProtoReader {
 public:
  /// The message must outlive it.
  explicit ProtoReader(BytesView message) : at_(message.begin()), end_(message.end()) {}

  /// False at the end, and at a malformed field.
  [[gnu::always_inline]] bool next() {
    if (at_ == end_) return false;
    const uint64_t tag = take_varint();
    number_ = tag >> 3;
    return next_value(static_cast<WireType>(tag & 7));
  }
  /// Reads a value that has no tag, as those of a packed field. False if it is malformed or missing.
  [[gnu::always_inline]] bool next_value(WireType type) {
    type_ = type;
    value_ = 0;
    bytes_ = {};
    if (type == WireType::sized)
      bytes_ = take(take_varint());
    else if (type == WireType::varint)
      value_ = take_varint();
    else if (type == WireType::fixed64)
      value_ = ByteReader(take(sizeof(uint64_t))).u64_le();
    else if (type == WireType::fixed32)
      value_ = ByteReader(take(sizeof(uint32_t))).u32_le();
    else
      fail();
    return !has_failed_;
  }
  bool at_end() const { return at_ == end_; }
  bool failed() const { return has_failed_; }

  uint64_t number() const { return number_; }
  WireType type() const { return type_; }
  bool is_varint(uint64_t number) const { return number_ == number && type_ == WireType::varint; }
  bool is_bytes(uint64_t number) const { return number_ == number && type_ == WireType::sized; }
  /// 0 if the field has bytes.
  uint64_t value() const { return value_; }
  /// Of a string or an inner message; otherwise empty.
  BytesView bytes() const { return bytes_; }

 private:
  uint64_t take_varint() {
    uint64_t value = 0;
    for (unsigned shift = 0; at_ != end_ && shift < 64; shift += 7) {
      const auto byte = static_cast<uint8_t>(*at_++);
      if (shift == 63 && byte > 1) break;
      value |= uint64_t{byte & 0x7fU} << shift;
      if (byte < 0x80) return value;
    }
    fail();
    return 0;
  }
  BytesView take(uint64_t size) {
    if (size <= static_cast<uint64_t>(end_ - at_)) return {std::exchange(at_, at_ + size), size};
    fail();
    return {};
  }
  void fail() {
    has_failed_ = true;
    at_ = end_;
  }

  const char* at_;
  const char* const end_;
  uint64_t number_ = 0, value_ = 0;
  BytesView bytes_;
  WireType type_ = WireType::varint;
  bool has_failed_ = false;
};

// These three append at once, and also write a zero or empty value.

inline void write_tag(ByteWriter& out, uint64_t number, WireType type) {
  out.varint(number << 3 | std::to_underlying(type));
}

inline void write_number_field(ByteWriter& out, uint64_t number, uint64_t value) {
  write_tag(out, number, WireType::varint);
  out.varint(value);
}

inline void write_bytes_field(ByteWriter& out, uint64_t number, BytesView bytes) {
  write_tag(out, number, WireType::sized);
  out.sized(bytes);
}

/// What append_fields() gives its function: first one that only counts, then one that writes.
template <bool writes>
class ProtoWriter {
 public:
  explicit ProtoWriter(char* to = nullptr) : to_(to) {}
  size_t size() const { return size_; }

  // These three leave out a zero or empty value, as proto3 does.

  void varint(uint32_t number, uint64_t value) {
    if (value == 0) return;
    put_tag(number, WireType::varint);
    put_varint(value);
  }
  void fixed64(uint32_t number, uint64_t value) {
    if (value == 0) return;
    put_tag(number, WireType::fixed64);
    if constexpr (writes) store_little_endian(to_ + size_, value);
    size_ += sizeof value;
  }
  void bytes(uint32_t number, BytesView value) {
    if (!value.empty()) item(number, value);
  }

  /// Of a repeated field or a `oneof`, or a serialized inner message.
  void item(uint32_t number, BytesView value) {
    put_tag(number, WireType::sized);
    put_varint(value.size());
    if constexpr (writes) value.copy(to_ + size_, value.size());
    size_ += value.size();
  }
  /// An inner message of a generated class.
  void generated(uint32_t number, const auto& message) {
    const size_t size = message.ByteSizeLong();
    put_tag(number, WireType::sized);
    put_varint(size);
    if constexpr (writes) message.SerializeWithCachedSizesToArray(reinterpret_cast<uint8_t*>(to_ + size_));
    size_ += size;
  }
  /// An inner message, whose fields are written as for append_fields().
  void message(uint32_t number, const auto& write_fields) {
    ProtoWriter<false> counter;
    write_fields(counter);
    put_tag(number, WireType::sized);
    put_varint(counter.size());
    if constexpr (writes)
      write_fields(*this);
    else
      size_ += counter.size();
  }

 private:
  void put_tag(uint32_t number, WireType type) { put_varint(number << 3 | static_cast<uint32_t>(type)); }
  void put_varint(uint64_t value) {
    if constexpr (writes) {
      char* at = to_ + size_;
      for (; value >= 0x80; value >>= 7) *at++ = static_cast<char>(value | 0x80);
      *at++ = static_cast<char>(value);
      size_ = static_cast<size_t>(at - to_);
    } else {
      size_ += (std::bit_width(value | 1) + 6) / 7;
    }
  }

  char* const to_;
  size_t size_ = 0;
};

/// Appends what `write_fields(auto& writer)` writes; that is called twice. Leaves room for `spare_bytes` more.
void append_fields(Bytes& out, const auto& write_fields, size_t spare_bytes = 0) {
  ProtoWriter<false> counter;
  write_fields(counter);
  const size_t start = out.size(), end = start + counter.size();
  if (spare_bytes > 0) out.reserve(end + spare_bytes);
  out.resize_and_overwrite(end, [&](char* data, size_t) {
    ProtoWriter<true> writer(data + start);
    write_fields(writer);
    return end;
  });
}

Bytes encode_fields(const auto& write_fields) {
  Bytes bytes;
  append_fields(bytes, write_fields);
  return bytes;
}

/// As SerializeAsString() of a generated message, which first fills its buffer with zeros.
Bytes serialized(const auto& message) {
  const size_t size = message.ByteSizeLong();
  Bytes bytes;
  bytes.resize_and_overwrite(size, [&](char* data, size_t) {
    message.SerializeWithCachedSizesToArray(reinterpret_cast<uint8_t*>(data));
    return size;
  });
  return bytes;
}

}  // namespace asterism
