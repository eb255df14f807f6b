// How the chain's records and commands lie in bytes. A record names its fields once, in order:
//
//   struct Waiting {
//     Address sender;
//     Transaction transaction;
//     void fields(auto& io) { io(sender, transaction); }
//   };
//
// Numbers are varints, vectors and bytes have their length in front. A later version adds fields at the end of the
// outermost record: where bytes end before them, they stay as they are.
#pragma once

#include <variant>

#include "services/ledgers/evm/block.h"

namespace asterism::ledgers {

/// The fields of types that are not the chain's own.
template <class T>
void walk_fields(auto& io, T& value) {
  if constexpr (std::is_same_v<T, LogEntry>) {
    io(value.address, value.topics, value.data);
  } else if constexpr (std::is_same_v<T, AccessListEntry>) {
    io(value.address, value.keys);
  } else if constexpr (std::is_same_v<T, Authorization>) {
    io(value.chain_id, value.address, value.nonce, value.y_parity, value.r, value.s);
  } else {
    value.fields(io);
  }
}

class RecordWriter {
 public:
  /// `out` must outlive it.
  explicit RecordWriter(Bytes& out) : out_(out) {}
  void operator()(auto&... fields) { (put(fields), ...); }
  /// The last fields of the outermost record. The bytes end after the last one that has a value, and so are those of
  /// versions that lack the others.
  template <class First, class... Rest>
  void appended(std::optional<First>& first, std::optional<Rest>&... rest) {
    if (first || (rest || ...)) put(first);
    if constexpr (sizeof...(rest) > 0) appended(rest...);
  }

 private:
  void put(std::integral auto& value) { out_.varint(static_cast<uint64_t>(value)); }
  void put(Bytes& value) { out_.sized(value); }
  void put(uint256& value) { out_.sized(to_short_bytes(value)); }
  template <size_t length>
  void put(FixedBytes<length>& value) {
    out_.raw(value.view());
  }
  void put(Block& value) { out_.sized(encode_block(value)); }
  void put(Transaction& value) { out_.sized(encode_transaction(value)); }
  template <class T>
  void put(std::optional<T>& value) {
    out_.u8(value ? 1 : 0);
    if (value) put(*value);
  }
  template <class T>
  void put(std::vector<T>& values) {
    out_.varint(values.size());
    for (T& value : values) put(value);
  }
  template <class A, class B>
  void put(std::pair<A, B>& value) {
    (*this)(value.first, value.second);
  }
  template <class... Kinds>
  void put(std::variant<Kinds...>& value) {
    out_.u8(static_cast<uint8_t>(value.index()));
    std::visit([this](auto& kind) { (*this)(kind); }, value);
  }
  template <class T>
    requires std::is_enum_v<T>
  void put(T& value) {
    out_.u8(static_cast<uint8_t>(value));
  }
  template <class T>
    requires std::is_class_v<T>
  void put(T& value) {
    walk_fields(*this, value);
  }

  ByteWriter out_;
};

class RecordReader {
 public:
  explicit RecordReader(BytesView in) : in_(in) {}
  void operator()(auto&... fields) { (take_next(fields), ...); }
  void appended(auto&... fields) { (take_next(fields), ...); }
  bool failed() const { return in_.failed(); }

 private:
  void take_next(auto& value) {
    if (!in_.at_end()) take(value);
  }
  template <std::integral T>
  void take(T& value) {
    value = static_cast<T>(in_.varint());
  }
  void take(Bytes& value) { value = in_.sized(); }
  void take(uint256& value) {
    const BytesView bytes = in_.sized();
    if (bytes.size() > 32) return in_.fail();
    value = to_uint256(bytes);
  }
  template <size_t length>
  void take(FixedBytes<length>& value) {
    const BytesView bytes = in_.raw(length);
    if (!in_.failed()) value = from_bytes<FixedBytes<length>>(bytes);
  }
  void take(Block& value) { take_decoded(value, decode_block(in_.sized())); }
  void take(Transaction& value) { take_decoded(value, decode_transaction(in_.sized())); }
  template <class T>
  void take_decoded(T& value, Result<T> decoded) {
    if (!decoded) return in_.fail();
    value = std::move(*decoded);
  }
  template <class T>
  void take(std::optional<T>& value) {
    value.reset();
    if (in_.u8() != 0) take(value.emplace());
  }
  template <class T>
  void take(std::vector<T>& values) {
    values.clear();
    for (uint64_t count = in_.varint(); count > 0 && !in_.failed(); --count) {
      if (in_.at_end()) return in_.fail();
      take(values.emplace_back());
    }
  }
  template <class A, class B>
  void take(std::pair<A, B>& value) {
    take(value.first);
    take(value.second);
  }
  template <class... Kinds>
  void take(std::variant<Kinds...>& value) {
    const uint8_t kind = in_.u8();
    uint8_t index = 0;
    const bool known = ((index++ == kind && (take(value.template emplace<Kinds>()), true)) || ...);
    if (!known) in_.fail();
  }
  template <class T>
    requires std::is_enum_v<T>
  void take(T& value) {
    value = static_cast<T>(in_.u8());
  }
  template <class T>
    requires std::is_class_v<T>
  void take(T& value) {
    walk_fields(*this, value);
  }

  ByteReader in_;
};

template <class T>
Bytes encode_record(T&& record) {
  Bytes bytes;
  RecordWriter writer(bytes);
  walk_fields(writer, record);
  return bytes;
}

/// Errors: corrupt.
template <class T>
Result<T> decode_record(BytesView bytes) {
  T record;
  RecordReader reader(bytes);
  walk_fields(reader, record);
  if (reader.failed()) return fail(ErrorCode::corrupt, "a malformed record of the chain");
  return record;
}

}  // namespace asterism::ledgers
