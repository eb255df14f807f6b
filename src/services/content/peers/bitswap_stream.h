// Bitswap's messages on streams. Each stream carries them one way: answers never come on the asker's stream.
#pragma once

#include "services/content/libp2p/remote_peer.h"
#include "services/content/peers/bitswap_message.h"

namespace asterism::content {

/// The next message, not decoded yet. Errors: corrupt, too_large; closed, also at the end of the stream.
Task<Result<MuxStream::Payload>> read_bitswap_payload(MuxStream& stream);

/// Our stream to a peer, which is opened when it is needed. Calls do not overlap. Errors: those of RemotePeer::open().
class BitswapOutlet {
 public:
  explicit BitswapOutlet(RemotePeer& peer) : peer_(peer) {}

  /// Waits for the memory of a message, which the caller holds until it is sent.
  Task<Result<Semaphore::Permit>> reserve(uint64_t bytes);
  /// Sends it once more on a new stream if the stream breaks.
  Task<Status> send(Buffers message);

 private:
  Task<Status> open();

  RemotePeer& peer_;
  std::unique_ptr<MuxStream> stream_;
  Instant used_at_;
};

}  // namespace asterism::content
