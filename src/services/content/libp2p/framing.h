// Messages behind their length as a varint, and those of multistream-select. Pure.
#pragma once

#include <optional>

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace asterism::content {

inline constexpr std::string_view multistream_protocol = "/multistream/1.0.0", protocol_refused = "na";
inline constexpr size_t multistream_line_bytes_max = 1024;

struct Framed {
  BytesView message;
  size_t consumed = 0;
};

inline Bytes with_length(BytesView message) {
  Bytes bytes;
  ByteWriter(bytes).sized(message);
  return bytes;
}

/// The message at the front of `bytes`, or none if it is incomplete. Errors: corrupt, too_large.
inline Result<std::optional<Framed>> peek_message(BytesView bytes, size_t bytes_max) {
  ByteReader in(bytes);
  const uint64_t size = in.varint();
  if (in.failed() && bytes.size() < varint_bytes_max) return std::nullopt;
  if (in.failed()) return fail(ErrorCode::corrupt, "the length of a message is malformed");
  if (size > bytes_max)
    return fail(ErrorCode::too_large, "a message has {} bytes, and {} is the most", size, bytes_max);
  if (size > in.remaining()) return std::nullopt;
  const BytesView message = in.raw(size);
  return Framed{.message = message, .consumed = bytes.size() - in.remaining()};
}

inline Bytes multistream_line(std::string_view protocol) { return with_length(Bytes(protocol) + '\n'); }

/// The protocol that a message of multistream-select names. Errors: corrupt.
inline Result<std::string> protocol_of_line(BytesView message) {
  if (!message.ends_with('\n')) return fail(ErrorCode::corrupt, "the peer does not speak multistream-select");
  return std::string(message.substr(0, message.size() - 1));
}

}  // namespace asterism::content
