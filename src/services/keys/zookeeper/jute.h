// Jute, the encoding of ZooKeeper's messages. Reader and writer have the same calls, so one function template can
// describe a message for both.
#pragma once

#include <optional>
#include <vector>

#include "engine/base/bytes.h"

namespace asterism::keys::zookeeper {

/// Views point into the input. After malformed input all values are empty, and failed() is true.
class JuteReader {
 public:
  explicit JuteReader(BytesView bytes) : in_(bytes) {}

  void field(bool& value) { value = in_.u8() != 0; }
  void field(int32_t& value) { value = static_cast<int32_t>(in_.u32_be()); }
  void field(int64_t& value) { value = static_cast<int64_t>(in_.u64_be()); }
  void field(std::optional<BytesView>& value) {
    const auto size = take<int32_t>();
    value = size == -1 ? std::nullopt : std::optional(in_.raw(static_cast<uint32_t>(size)));
  }
  /// Null is empty.
  void field(BytesView& value) { value = take<std::optional<BytesView>>().value_or(""); }
  template <class Enum>
    requires std::is_enum_v<Enum>
  void field(Enum& value) {
    value = Enum{take<int32_t>()};
  }
  /// Null is empty. Memory grows with the items that are there, not with their announced number.
  template <class Item>
  void field(std::vector<Item>& items) {
    for (auto left = take<int32_t>(); left > 0 && !failed(); --left) field(items.emplace_back());
  }
  template <class Record>
    requires requires { Record::is_jute_record; }
  void field(Record& record) {
    Record::describe(*this, record);
  }
  template <class... Values>
  void fields(Values&... values) {
    (field(values), ...);
  }
  template <class Value>
  Value take() {
    Value value{};
    field(value);
    return value;
  }

  BytesView rest() const { return in_.rest(); }
  bool failed() const { return in_.failed(); }
  void fail() { in_.fail(); }

 private:
  ByteReader in_;
};

/// Appends to a buffer that must outlive it.
class JuteWriter {
 public:
  explicit JuteWriter(Bytes& out) : out_(out) {}

  void field(bool value) { out_.u8(value); }
  void field(int32_t value) { out_.u32_be(static_cast<uint32_t>(value)); }
  void field(int64_t value) { out_.u64_be(static_cast<uint64_t>(value)); }
  void field(BytesView value) {
    field(static_cast<int32_t>(value.size()));
    out_.raw(value);
  }
  void field(const Bytes& value) { field(BytesView(value)); }
  void field(const std::optional<BytesView>& value) { value ? field(*value) : field(int32_t{-1}); }
  template <class Enum>
    requires std::is_enum_v<Enum>
  void field(Enum value) {
    field(static_cast<int32_t>(value));
  }
  template <class Item>
  void field(const std::vector<Item>& items) {
    field(static_cast<int32_t>(items.size()));
    for (const Item& item : items) field(item);
  }
  template <class Record>
    requires requires { Record::is_jute_record; }
  void field(const Record& record) {
    Record::describe(*this, record);
  }
  template <class... Values>
  void fields(const Values&... values) {
    (field(values), ...);
  }

 private:
  ByteWriter out_;
};

template <class... Values>
Bytes to_jute(const Values&... values) {
  Bytes bytes;
  JuteWriter(bytes).fields(values...);
  return bytes;
}

}  // namespace asterism::keys::zookeeper
