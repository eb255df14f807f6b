// The frames and primitive types of OpenWire, in its loose encoding. Pure.
#pragma once

#include "services/queues/message/field_table.h"

namespace asterism::queues::openwire {

/// Java's "modified UTF-8" has two bytes for U+0000, and two surrogates for a character above U+FFFF. Both functions
/// keep all other bytes, even malformed ones.
Bytes from_java_utf(BytesView text);
Bytes to_java_utf(BytesView text);

struct Reader : ByteReader {
  using ByteReader::ByteReader;

  bool flag() { return u8() != 0; }
  int32_t i32() { return static_cast<int32_t>(u32_be()); }
  int64_t i64() { return static_cast<int64_t>(u64_be()); }
  /// As UTF-8. None for null.
  std::optional<Bytes> text();
  std::optional<BytesView> bytes();
};

struct Writer : ByteWriter {
  using ByteWriter::ByteWriter;

  void flag(bool value) { u8(value ? 1 : 0); }
  void i32(int32_t value) { u32_be(static_cast<uint32_t>(value)); }
  void i64(int64_t value) { u64_be(static_cast<uint64_t>(value)); }
  void null() { u8(0); }
  /// Replaces malformed bytes, for which a client would close its connection. Cuts the text to 65,535 bytes.
  void text(std::optional<BytesView> value);
  void bytes(std::optional<BytesView> value);
};

/// The properties of a message or of a wire format. A character becomes a text. Errors: corrupt; too_large (a name, or
/// the nesting).
Result<FieldTable> decode_map(BytesView bytes);
Bytes encode_map(const FieldTable& table);
/// The content of a StreamMessage.
Bytes encode_stream(const std::vector<Field>& items);

struct Frame {
  static constexpr size_t bytes_max = 129 << 20, head_bytes = 4 << 10;

  BytesView bytes{};    // without the size
  bool is_cut = false;  // the frame is over the limit, and `bytes` are its first head_bytes
};

/// A frame over the limit is cut and skipped. After a closed connection, a client would send it again for ever.
class FrameDecoder {
 public:
  /// Removes what it has read from `in`. None until more has arrived. `bytes_max` is at least Frame::head_bytes.
  std::optional<Frame> take(BytesView& in, size_t bytes_max = Frame::bytes_max);

 private:
  size_t bytes_to_skip_ = 0;
};

}  // namespace asterism::queues::openwire
