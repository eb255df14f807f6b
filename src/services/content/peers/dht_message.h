// The messages of libp2p's Kademlia. Pure.
#pragma once

#include "engine/overlay/contact.h"
#include "services/content/identity/multiaddr.h"

namespace asterism::content {

inline constexpr std::string_view dht_protocol = "/ipfs/lan/kad/1.0.0";
/// Kademlia's k.
inline constexpr size_t dht_bucket_size = 20;

/// A request and its answer have the same form.
struct DhtMessage {
  enum class Type : uint8_t { put_value, get_value, add_provider, get_providers, find_node, ping };

  static constexpr size_t bytes_max = 64 << 10, key_bytes_max = 160;
  /// The decoder leaves out what is beyond these.
  static constexpr size_t peers_max = 2 * dht_bucket_size, addresses_max = 16;

  Type type = Type::put_value;
  Bytes key{};                   // a peer id, a multihash, or see record_key()
  std::optional<Bytes> value{};  // of the record with that key
  std::vector<PeerAddress> closer{}, providers{};

  /// Skips malformed peer ids, and addresses that are not TCP. Errors: corrupt, unsupported, too_large.
  static Result<DhtMessage> decode(BytesView bytes);
  Bytes encode() const;

  bool operator==(const DhtMessage&) const = default;
};

/// Where a peer id or a key lies in the DHT.
inline overlay::Key dht_position(BytesView key) { return overlay::Key::of(sha256(key)); }

/// The key of an IPNS record, and back. Errors: unsupported (another kind of record), invalid_argument.
Bytes record_key(const PeerId& name);
Result<PeerId> name_of_record_key(BytesView key);

}  // namespace asterism::content
