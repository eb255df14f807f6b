// The addresses of libp2p, as far as they lead to a TCP port. Pure.
#pragma once

#include <vector>

#include "engine/ports/network.h"
#include "services/content/identity/peer_id.h"

namespace asterism::content {

/// "/ip4/10.0.0.7/tcp/4001/p2p/12D3Koo…"; the peer id is optional.
struct Multiaddr {
  /// The values are those of the multicodec table.
  enum class Kind : uint8_t { ip4 = 4, ip6 = 41, dns = 53, dns4 = 54, dns6 = 55 };

  Kind kind = Kind::ip4;
  std::string host = "0.0.0.0";  // a literal address of its kind, or a name
  uint16_t port = 0;
  std::optional<PeerId> peer{};

  /// A host that is no literal address is taken for a name. An IPv4 address in IPv6's form becomes ip4.
  static Multiaddr of(const Address& address, std::optional<PeerId> peer = std::nullopt);
  /// Errors of both: invalid_argument; unsupported for another transport, which a reader of peers' lists skips.
  static Result<Multiaddr> parse(std::string_view text);
  static Result<Multiaddr> decode(BytesView bytes);

  std::string text() const;
  Bytes bytes() const;
  Address address() const { return {host, port}; }

  bool is_name() const { return kind != Kind::ip4 && kind != Kind::ip6; }
  /// Both are false for names.
  bool is_loopback() const;
  /// In 10/8, 172.16/12, 192.168/16 or fc00::/7. Link-local addresses are not private.
  bool is_private() const;

  bool operator==(const Multiaddr&) const = default;
};

inline std::string format_as(const Multiaddr& address) { return address.text(); }

/// A peer and where it listens. The addresses need not repeat the id.
struct PeerAddress {
  PeerId id{};
  std::vector<Multiaddr> addresses{};

  bool operator==(const PeerAddress&) const = default;
};

}  // namespace asterism::content
