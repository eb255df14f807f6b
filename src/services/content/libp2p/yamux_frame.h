// The frames of yamux. Pure.
#pragma once

#include <optional>

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace asterism::content {

inline constexpr std::string_view yamux_protocol = "/yamux/1.0.0";

struct YamuxHeader {
  enum class Type : uint8_t { data = 0, window_update = 1, ping = 2, go_away = 3 };
  static constexpr uint16_t syn = 1, ack = 2, fin = 4, rst = 8;
  static constexpr size_t size = 12;

  Type type = Type::data;
  uint16_t flags = 0;
  uint32_t stream = 0;
  uint32_t length = 0;  // of the data; else the window's growth, the ping's number, or the reason to go away

  bool has(uint16_t flag) const { return (flags & flag) != 0; }
  void append_to(Bytes& bytes) const;
};

/// A frame, or as much of it as has arrived.
struct YamuxPart {
  YamuxHeader header{};
  BytesView data{};  // within the decoder's input
  bool is_first = false, is_last = false;
};

class YamuxDecoder {
 public:
  /// Takes from the front of `in`. None: all of it is taken. Errors: corrupt.
  Result<std::optional<YamuxPart>> next(BytesView& in);

 private:
  Bytes header_bytes_;
  YamuxHeader header_;
  uint32_t data_left_ = 0;
};

}  // namespace asterism::content
