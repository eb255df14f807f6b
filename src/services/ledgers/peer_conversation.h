// The seam between connections to peers and what is said over them.
#pragma once

#include <optional>

#include "engine/ports/network.h"

namespace asterism::ledgers {

/// What is said to peers, as steps without I/O. A peer has an id while it is connected.
class PeerConversation {
 public:
  using Id = uint64_t;

  virtual ~PeerConversation() = default;
  virtual Id connected(asterism::Address address, bool is_inbound) = 0;
  virtual void disconnected(Id id) = 0;
  /// Takes the first message of what came and says how many bytes that was; 0 where it is not whole yet.
  virtual size_t receive(Id id, BytesView received) = 0;
  /// The next message for the peer. Asked for when there is room for one.
  virtual std::optional<Bytes> next_bytes(Id id) = 0;
  virtual void sent(Id id, size_t bytes) = 0;
  /// Why the peer's connection must be closed, if it must.
  virtual const std::optional<Error>& dropped(Id id) const = 0;
  virtual void drop(Id id, Error why) = 0;
  /// Called now and then while there are peers.
  virtual void tick() = 0;
};

}  // namespace asterism::ledgers
