// A TCP connection with Noise on it.
#pragma once

#include "engine/ports/network.h"
#include "services/content/libp2p/counters.h"
#include "services/content/libp2p/noise_handshake.h"
#include "services/content/libp2p/pipe.h"

namespace asterism::content {

/// As a Pipe it is plain before the handshake and encrypted after it.
class SecureSocket final : public Pipe {
 public:
  /// `counters` must outlive it.
  SecureSocket(std::unique_ptr<Stream> stream, bool is_initiator, HostCounters& counters);

  /// Agrees on Noise, runs its handshake, and agrees on yamux, without a limit in time. A peer other than `expected`
  /// does not learn who dialled. Errors: unauthorized (another peer), unsupported, corrupt, too_large, closed, io.
  Task<Result<PeerId>> upgrade(const PrivateKey& identity, Random& random, std::optional<PeerId> expected);

  BytesView unread() const override { return inbox_.view(); }
  void consume(size_t count) override { inbox_.consume(count); }
  Task<Status> receive() override;
  Task<Status> send(Buffers pieces) override;

  // Instead of receive(), these two spare a copy.

  /// Decrypts the next frame that has arrived. Valid until the next call. Errors: corrupt.
  Result<std::optional<BytesView>> next_plaintext();
  /// After next_plaintext() has yielded none. Errors: closed, io.
  Task<Status> read_frames();

  void close() { stream_->close(); }
  bool is_initiator() const { return is_initiator_; }
  Address remote_address() const { return stream_->remote_address(); }

 private:
  Task<Result<Bytes>> read_socket();
  Task<Status> agree_on(std::string_view protocol);
  Task<Status> take_step(NoiseHandshake& handshake);

  std::unique_ptr<Stream> stream_;
  const bool is_initiator_;
  uint64_t& received_bytes_;
  uint64_t& sent_bytes_;
  Inbox inbox_;
  NoiseFrames frames_;
  std::optional<NoiseHandshake::Ciphers> ciphers_;
};

}  // namespace asterism::content
