// What a peer tells about itself with identify. Pure.
#pragma once

#include "services/content/identity/multiaddr.h"

namespace asterism::content {

inline constexpr std::string_view identify_protocol = "/ipfs/id/1.0.0", identify_push_protocol = "/ipfs/id/push/1.0.0";

struct Identify {
  static constexpr size_t bytes_max = 16 << 10;
  /// The decoder leaves out what is beyond these.
  static constexpr size_t addresses_max = 16, protocols_max = 64, text_bytes_max = 128;

  std::string agent{};  // printable ASCII
  std::vector<Multiaddr> listens_at{};
  std::vector<std::string> protocols{};

  /// Skips addresses that are not TCP. Errors: corrupt.
  static Result<Identify> decode(BytesView bytes);
  /// `observed`: where the sender sees the receiver.
  Bytes encode(const PublicKey& key, const Multiaddr& observed) const;
  /// A push may leave out what has not changed.
  void update(Identify newer);
};

}  // namespace asterism::content
