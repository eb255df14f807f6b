// The frames of STOMP 1.0, 1.1 and 1.2. Pure.
#pragma once

#include <optional>
#include <vector>

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace asterism::queues::stomp {

enum class Version : uint8_t { v1_0, v1_1, v1_2 };

struct Frame {
  static constexpr size_t head_bytes_max = 64 << 10, headers_max = 1000;

  Bytes command{};
  std::vector<std::pair<Bytes, Bytes>> headers{};
  BytesView body{};

  /// The first of that name.
  std::optional<BytesView> header(BytesView name) const;
  /// Errors: invalid_argument if it is missing or empty.
  Result<BytesView> required(BytesView name) const;
  /// Errors: invalid_argument if it is no number from 0 to `most`.
  Result<std::optional<uint64_t>> number(BytesView name, uint64_t most) const;
  void append_to(Bytes& out, Version version) const;
};

/// Remembers how far it has got, so that a frame which arrives in many pieces is read once.
class FrameDecoder {
 public:
  /// Takes a frame, and the line ends before it, off the front. None: call it again with what it has left and more. The
  /// body refers to those bytes. Errors: corrupt, too_large.
  Result<std::optional<Frame>> take(BytesView& bytes, Version version);

 private:
  Status take_line(BytesView line, Version version);

  Frame frame_;
  size_t head_bytes_ = 0, searched_ = 0;
  bool has_head_ = false;
};

}  // namespace asterism::queues::stomp
