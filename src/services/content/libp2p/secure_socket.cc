#include "services/content/libp2p/secure_socket.h"

#include "engine/runtime/io.h"
#include "services/content/libp2p/yamux_frame.h"

namespace asterism::content {

constexpr size_t handshake_read_bytes = 4 << 10, socket_read_bytes = 256 << 10;

SecureSocket::SecureSocket(std::unique_ptr<Stream> stream, bool is_initiator, HostCounters& counters)
    : stream_(std::move(stream)),
      is_initiator_(is_initiator),
      received_bytes_(is_initiator ? counters.dialled_received_bytes : counters.accepted_received_bytes),
      sent_bytes_(is_initiator ? counters.dialled_sent_bytes : counters.accepted_sent_bytes) {}

Task<Result<PeerId>> SecureSocket::upgrade(const PrivateKey& identity, Random& random, std::optional<PeerId> expected) {
  CO_TRY_STATUS(co_await agree_on(noise_protocol));
  frames_.feed(Bytes(inbox_.view()));
  inbox_.consume(inbox_.size());
  NoiseHandshake handshake(identity, is_initiator_, random);
  while (!handshake.is_done()) {
    CO_TRY_STATUS(co_await take_step(handshake));
    if (expected && handshake.remote() && handshake.remote() != expected)
      co_return fail(ErrorCode::unauthorized, "the peer has the id {}, not {}", handshake.remote()->text(),
                     expected->text());
  }
  ciphers_ = handshake.split();
  CO_TRY_STATUS(co_await agree_on(yamux_protocol));
  co_return *handshake.remote();
}

Task<Status> SecureSocket::agree_on(std::string_view protocol) {
  std::vector<std::string> only{std::string(protocol)};
  if (is_initiator_) co_return co_await propose_protocols(*this, std::move(only));
  CO_TRY_STATUS(co_await accept_protocol(*this, std::move(only)));
  co_return Status();
}

Task<Status> SecureSocket::take_step(NoiseHandshake& handshake) {
  if (handshake.is_our_turn()) {
    CO_TRY(const Bytes message, handshake.write());
    Bytes length;
    ByteWriter(length).u16_be(static_cast<uint16_t>(message.size()));
    co_return co_await send(pieces_of(length + message));
  }
  while (true) {
    if (const auto frame = frames_.next()) co_return handshake.read({frame->data(), frame->size()});
    CO_TRY_STATUS(co_await read_frames());
  }
}

Task<Result<Bytes>> SecureSocket::read_socket() {
  CO_TRY(Bytes bytes, co_await read(*stream_, ciphers_ ? socket_read_bytes : handshake_read_bytes));
  if (bytes.empty()) co_return fail(ErrorCode::closed, "the peer closed the connection");
  received_bytes_ += bytes.size();
  co_return bytes;
}

Task<Status> SecureSocket::read_frames() {
  CO_TRY(Bytes bytes, co_await read_socket());
  frames_.feed(std::move(bytes));
  co_return Status();
}

Result<std::optional<BytesView>> SecureSocket::next_plaintext() {
  const std::optional<std::span<char>> frame = frames_.next();
  if (!frame) return std::nullopt;
  TRY(const BytesView plaintext, ciphers_->receiving.open(*frame));
  return plaintext;
}

Task<Status> SecureSocket::receive() {
  if (!ciphers_) {
    CO_TRY(const Bytes bytes, co_await read_socket());
    inbox_.append(bytes);
    co_return Status();
  }
  for (const size_t before = inbox_.size(); inbox_.size() == before;) {
    CO_TRY(const std::optional<BytesView> plaintext, next_plaintext());
    if (plaintext)
      inbox_.append(*plaintext);
    else
      CO_TRY_STATUS(co_await read_frames());
  }
  co_return Status();
}

Task<Status> SecureSocket::send(Buffers pieces) {
  if (ciphers_) pieces = pieces_of(ciphers_->sending.seal_frames(pieces));
  sent_bytes_ += size_of(pieces);
  co_return co_await write(*stream_, std::move(pieces));
}

}  // namespace asterism::content
