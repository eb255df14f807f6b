// ZMTP 3.1, the protocol of ZeroMQ, as far as a publisher and its subscribers need it.
#pragma once

#include <optional>
#include <set>
#include <span>

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace asterism::bitcoin::zmtp {

inline constexpr size_t received_frame_bytes_max = 1'024;
inline constexpr size_t subscriptions_max = 100;  // of one subscriber

/// A publisher's first bytes.
Bytes greeting();
/// One message, whose parts arrive together.
Bytes encode_message(std::span<const BytesView> parts);

struct Frame {
  bool is_command = false;
  bool has_more = false;  // parts of the same message
  BytesView body;
  size_t bytes = 0;  // that the frame takes
};
/// Nothing until the frame is whole. Errors: corrupt.
Result<std::optional<Frame>> parse_frame(BytesView received);

/// One subscriber's side of the conversation, as steps without I/O.
class Subscriber {
 public:
  /// Takes what came, in pieces of any size, and appends to `answer` what to send. An error says why to close the
  /// connection.
  Status receive(BytesView bytes, Bytes& answer);
  /// The handshake is over.
  bool is_ready() const { return is_ready_; }
  /// Whether a message with this first part is for it.
  bool wants(std::string_view topic) const;

 private:
  Status take_greeting(BytesView greeting);
  Status take(const Frame& frame, Bytes& answer);
  Status take_command(std::string_view name, BytesView data, Bytes& answer);
  Status subscribe(BytesView prefix, bool is_wanted);

  Bytes received_;
  std::set<Bytes, std::less<>> prefixes_;
  bool is_greeted_ = false, is_ready_ = false;
  bool is_inside_message_ = false;
};

}  // namespace asterism::bitcoin::zmtp
