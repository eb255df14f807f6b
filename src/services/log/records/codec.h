// How Kafka's messages lie in bytes. A message names its fields once, in order, with the versions that have them:
//
//   struct Topic {
//     std::string name;
//     std::vector<int32_t> partitions;
//     void fields(auto& io) {
//       io(name);
//       if (io.version >= 2) io(partitions);
//     }
//   };
//
// Encoder and Decoder both walk it. What they do with a field follows from its type: std::string is a text, Blob and
// Records are bytes, std::optional is something that may be null, std::vector is an array. In flexible versions lengths
// are varints and each struct ends with tagged fields; those that are not named in tagged() are skipped.
//
// Stored records in this format may have texts of any length.
#pragma once

#include <compare>
#include <optional>
#include <string>
#include <type_traits>
#include <vector>

#include "engine/base/buffer.h"
#include "engine/base/result.h"
#include "engine/base/work.h"

namespace asterism::kafka {

/// Names a topic for good, where its name may be given to another one later. 0 is none.
struct Uuid {
  uint64_t high = 0, low = 0;
  auto operator<=>(const Uuid&) const = default;
  /// URL-safe base64 without padding, as Kafka's tools show them.
  std::string to_string() const;
};

/// Opaque bytes.
struct Blob {
  Bytes bytes;
};

/// Record batches, one after the other. Decoded: a view of the message. Encoded: the pieces, then the shared ones.
struct Records {
  std::vector<BytesView> pieces;
  Buffers shared{};

  size_t size() const;
};

/// The longest text of a message, whatever its version: clients of Kafka take no longer ones.
inline constexpr size_t text_bytes_max = INT16_MAX;
inline constexpr size_t any_length = SIZE_MAX;

/// Longer texts than `text_bytes` are cut between two characters: an error may quote more than the answer can hold.
class Encoder {
 public:
  const int16_t version;

  /// `out` must outlive it.
  Encoder(Bytes& out, int16_t message_version, bool flexible, size_t text_bytes = text_bytes_max)
      : version(message_version), out_(out), flexible_(flexible), text_bytes_(text_bytes) {}
  /// Does not copy large shared records.
  Encoder(BufferWriter& out, int16_t message_version, bool flexible) : Encoder(out.tail(), message_version, flexible) {
    sharing_ = &out;
  }

  template <class... Fields>
  void operator()(Fields&... fields) {
    (put(fields), ...);
  }
  /// The tagged fields that end a struct: `write(tag, field)` for each that has something to say, in order of their
  /// tags. To be called last in fields(), in versions that have some.
  template <class Write>
  void tagged(Write&& write) {
    Bytes fields;
    uint32_t count = 0;
    write([&](uint32_t tag, auto& field) {
      Bytes value;
      Encoder(value, version, true, text_bytes_)(field);
      ByteWriter all(fields);
      all.varint(tag);
      all.sized(value);
      ++count;
    });
    out_.varint(count);
    out_.raw(fields);
    ended_ = true;
  }

 private:
  void put(const bool& value) { out_.u8(value ? 1 : 0); }
  void put(const int8_t& value) { out_.u8(static_cast<uint8_t>(value)); }
  void put(const int16_t& value) { out_.u16_be(static_cast<uint16_t>(value)); }
  void put(const int32_t& value) { out_.u32_be(static_cast<uint32_t>(value)); }
  void put(const int64_t& value) { out_.u64_be(static_cast<uint64_t>(value)); }
  template <class T>
    requires std::is_enum_v<T>
  void put(const T& value) {
    put(static_cast<std::underlying_type_t<T>>(value));
  }
  void put(const Uuid& value);
  void put(const std::string& value);
  void put(const std::optional<std::string>& value);
  void put(const Blob& value);
  void put(const Records& value);
  template <class T>
  void put(std::vector<T>& values) {
    put_length(static_cast<int64_t>(values.size()));
    for (T& value : values) {
      spend_work(1);
      put(value);
    }
  }
  template <class T>
  void put(std::optional<std::vector<T>>& values) {
    if (values)
      put(*values);
    else
      put_length(-1);
  }
  template <class T>
    requires requires(T& message, Encoder& io) { message.fields(io); }
  void put(T& message) {
    ended_ = false;
    message.fields(*this);
    if (flexible_ && !ended_) out_.u8(0);
    ended_ = false;
  }
  /// Of an array or of bytes; -1 is null.
  void put_length(int64_t length);

  ByteWriter out_;
  BufferWriter* sharing_ = nullptr;
  const bool flexible_;
  const size_t text_bytes_;
  bool ended_ = false;  // the struct at hand wrote its tagged fields
};

/// Whatever is malformed, a longer text than `text_bytes` too, makes failed() true and leaves the fields after it
/// empty.
class Decoder {
 public:
  const int16_t version;

  /// `in` must outlive what it decodes: Records are views of it.
  Decoder(BytesView in, int16_t message_version, bool flexible, size_t text_bytes = text_bytes_max)
      : version(message_version), in_(in), flexible_(flexible), text_bytes_(text_bytes) {}

  template <class... Fields>
  void operator()(Fields&... fields) {
    (get(fields), ...);
  }
  /// `read(take)`, where `take(tag, field)` names a field that may be there.
  template <class Read>
  void tagged(Read&& read) {
    const uint64_t count = in_.varint();
    for (uint64_t i = 0; i < count && !in_.failed(); ++i) {
      const uint64_t found = in_.varint();
      const BytesView value = in_.sized();
      read([&](uint32_t tag, auto& field) {
        if (tag != found) return;
        Decoder inner(value, version, true, text_bytes_);
        inner(field);
        if (!inner.complete()) in_.fail();
      });
    }
    ended_ = true;
  }

  BytesView rest() const { return in_.rest(); }
  bool failed() const { return in_.failed(); }
  /// All was well, and nothing is left.
  bool complete() const { return !in_.failed() && in_.at_end(); }

  /// A message may hold so many elements in all its arrays together: a few bytes on the wire become a hundred in
  /// memory.
  static constexpr uint64_t elements_max = 1'000'000;

 private:
  void get(bool& value) { value = in_.u8() != 0; }
  void get(int8_t& value) { value = static_cast<int8_t>(in_.u8()); }
  void get(int16_t& value) { value = static_cast<int16_t>(in_.u16_be()); }
  void get(int32_t& value) { value = static_cast<int32_t>(in_.u32_be()); }
  void get(int64_t& value) { value = static_cast<int64_t>(in_.u64_be()); }
  template <class T>
    requires std::is_enum_v<T>
  void get(T& value) {
    std::underlying_type_t<T> number{};
    get(number);
    value = static_cast<T>(number);
  }
  void get(Uuid& value);
  void get(std::string& value);
  void get(std::optional<std::string>& value);
  void get(Blob& value);
  void get(Records& value);
  template <class T>
  void get(std::vector<T>& values) {
    get_elements(get_array_length(), values);
  }
  template <class T>
  void get(std::optional<std::vector<T>>& values) {
    const int64_t length = get_array_length();
    if (length < 0) return values.reset();
    get_elements(length, values.emplace());
  }
  template <class T>
  void get_elements(int64_t length, std::vector<T>& values) {
    values.reserve(static_cast<size_t>(std::max<int64_t>(length, 0)));
    for (int64_t i = 0; i < length && !in_.failed(); ++i) {
      spend_work(1);
      get(values.emplace_back());
    }
  }
  template <class T>
    requires requires(T& message, Decoder& io) { message.fields(io); }
  void get(T& message) {
    ended_ = false;
    message.fields(*this);
    if (flexible_ && !ended_) tagged([](auto&&) {});
    ended_ = false;
  }
  int64_t get_array_length();
  /// Of bytes; -1 is null.
  int64_t get_length();
  std::optional<BytesView> get_text();

  ByteReader in_;
  const bool flexible_;
  const size_t text_bytes_;
  bool ended_ = false;
  uint64_t elements_ = 0;
};

/// For tagged(): a decoder must be told of every field, also of those that an encoder leaves out.
template <class Io>
constexpr bool decodes(const Io&) {
  return std::is_same_v<Io, Decoder>;
}

/// The flexible encoding with texts of any length, in which nodes store their own records and send them to each other.
Bytes encode_flexible(auto& record, int16_t version = 0) {
  Bytes bytes;
  Encoder(bytes, version, true, any_length)(record);
  return bytes;
}

/// Errors: corrupt, with the message `if_malformed`.
template <class Record>
Result<Record> decode_flexible(BytesView bytes, std::string_view if_malformed, int16_t version = 0) {
  Decoder in(bytes, version, true, any_length);
  Record record;
  in(record);
  if (!in.complete()) return fail(ErrorCode::corrupt, "{}", if_malformed);
  return record;
}

}  // namespace asterism::kafka
