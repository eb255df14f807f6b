// A connection to a peer after the handshakes, plain or with Message Stream Encryption.
#pragma once

#include "services/swarms/peer/context.h"
#include "services/swarms/wire/encryption.h"
#include "services/swarms/wire/peer_wire.h"

namespace asterism::swarms {

/// No call has a limit in time. Errors: corrupt (the handshake), not_found (the swarm), and those of the stream.
class Link {
 public:
  explicit Link(std::unique_ptr<Stream> stream, bool utp = false)
      : remote(stream->remote_address()), is_utp(utp), stream_(std::move(stream)) {}

  /// Of one torrent, as Magnet::swarms() gives them.
  using Swarms = std::vector<Bytes>;
  using Served = std::function<std::vector<Swarms>()>;

  /// Both upgrade the connection of a hybrid torrent to v2 where the peer can. libtorrent drops a peer that answers
  /// with the v1 name after a tracker has listed it under the v2 name.
  Task<Status> open(Swarms swarms, Bytes peer_id, bool encrypted, Random& random);
  /// Takes both plain and encrypted handshakes.
  Task<Status> accept(Served served, Bytes peer_id, Random& random);

  /// Appends to `in`.
  Task<Status> receive();
  Task<Status> send(Bytes bytes);
  void close() { stream_->close(); }
  bool is_encrypted() const { return encrypt_.has_value(); }

  const Address remote;
  const bool is_utp;
  Handshake theirs;
  Bytes in;

 private:
  Task<Status> fill(size_t size);
  Task<Result<Bytes>> take(size_t size, Rc4* cipher = nullptr);
  Task<Status> skip_padding(Bytes marker);
  Task<Result<Bytes>> exchange_keys(Random& random);
  Task<Status> begin_encrypted(Bytes swarm, Random& random);
  Task<Status> accept_encrypted(const Served& served, Random& random);
  void use_ciphers(Rc4 encrypt, Rc4 decrypt);
  Task<Status> take_handshake();

  std::unique_ptr<Stream> stream_;
  std::optional<Rc4> encrypt_, decrypt_;
};

}  // namespace asterism::swarms
