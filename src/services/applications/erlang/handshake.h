// The handshake of Erlang's distribution, version 6, and the messages of the port mapper epmd. Pure. Packets are given
// without their two bytes of length.
#pragma once

#include <optional>

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace asterism::applications {

/// One side of a handshake, as a hidden node.
class Handshake {
 public:
  struct Own {
    std::string name, cookie;
    uint32_t creation = 0, challenge = 0;
  };
  /// Accepts any peer that knows the cookie.
  explicit Handshake(Own own) : own_(std::move(own)), step_(Step::name) {}
  /// Connects to this peer.
  Handshake(Own own, std::string peer);

  /// Errors: unauthorized (another cookie), unsupported (older than OTP 25), already_exists (the peer prefers its own
  /// connection), unavailable, corrupt.
  Status take(BytesView packet);
  /// Tells an accepted peer that the connection which this node is making to it will be used.
  void prefer_own_connection();
  /// The bytes to send now, also after an error.
  Bytes output() { return std::exchange(output_, {}); }
  bool done() const { return step_ == Step::done; }
  /// Empty until an accepted peer has named itself; proven only when done().
  const std::string& peer() const { return peer_; }

 private:
  enum class Step : uint8_t { name, reply, status, challenge, acknowledgement, done };
  Status take_name(ByteReader& in);
  Status take_challenge(ByteReader& in);
  Status check_digest(BytesView digest) const;
  void introduce(bool with_challenge);

  Own own_;
  Step step_;
  std::string peer_;
  Bytes output_;
};

/// With two bytes of length in front.
Bytes framed_packet(BytesView packet);
/// Whether it is name@host, in at most 255 printable ASCII characters.
bool is_node_name(std::string_view name);

/// A node as epmd knows it.
struct PortEntry {
  std::string name;  // without the host
  uint16_t port = 0;
  uint8_t type = 72;  // hidden
  uint16_t highest_version = 6, lowest_version = 6;
};
struct PortRequest {
  enum class Kind : uint8_t { names = 110, alive = 120, port = 122 };
  Kind kind = Kind::names;
  PortEntry entry{};  // `port` has only its name
};
/// With its length.
Bytes encode_port_request(const PortRequest& request);
/// Errors: corrupt, unsupported.
Result<PortRequest> decode_port_request(BytesView packet);
/// None: the name is taken.
Bytes encode_alive_response(std::optional<uint32_t> creation);
/// Null: the name is unknown.
Bytes encode_port_response(const PortEntry* entry);
/// From the first four bytes of the response, or all if it has fewer. Errors: not_found.
Result<uint16_t> decode_port_response(BytesView response);

}  // namespace asterism::applications
