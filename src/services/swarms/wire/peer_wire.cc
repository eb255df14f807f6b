#include "services/swarms/wire/peer_wire.h"

#include "services/swarms/wire/digest.h"

namespace asterism::swarms {

constexpr uint64_t fast_bit = 0x04, v2_bit = 0x10, extensions_bit = 0x10'0000;
constexpr uint32_t hashes_of_a_request_max = 512;

Bytes Handshake::encode() const {
  Bytes out(prefix);
  ByteWriter(out).u64_be((fast ? fast_bit : 0) | (extensions ? extensions_bit : 0) | (offers_v2 ? v2_bit : 0));
  return out + swarm + peer_id;
}

Result<Handshake> Handshake::decode(BytesView in) {
  if (in.size() < bytes_before_id || !in.starts_with(prefix))
    return fail(ErrorCode::corrupt, "the peer does not speak BitTorrent");
  const auto reserved = load_big_endian<uint64_t>(in.data() + prefix.size());
  return Handshake{Bytes(in.substr(28, sha1_bytes)), Bytes(in.substr(bytes_before_id, sha1_bytes)),
                   (reserved & fast_bit) != 0, (reserved & extensions_bit) != 0, (reserved & v2_bit) != 0};
}

/// How many of a Block's fields the message has.
static int fields_of(MessageId id) {
  using enum MessageId;
  if (id == have || id == suggest || id == allowed_fast) return 1;
  if (id == piece) return 2;
  return id == request || id == cancel || id == reject ? 3 : 0;
}

Result<std::optional<PeerMessage>> take_message(BytesView& in) {
  if (in.size() < 4) return std::nullopt;
  const auto size = load_big_endian<uint32_t>(in.data());
  if (size > PeerMessage::bytes_max) return fail(ErrorCode::too_large, "the peer sent a message of {} bytes", size);
  if (in.size() - 4 < size) return std::nullopt;
  ByteReader body(in.substr(4, size));
  in.remove_prefix(4 + size);
  PeerMessage message;
  if (size == 0) return message;
  message.id = static_cast<MessageId>(body.u8());
  const int fields = fields_of(message.id);
  if (fields > 0) message.block.piece = body.u32_be();
  if (fields > 1) message.block.offset = body.u32_be();
  message.block.bytes = fields > 2 ? body.u32_be() : static_cast<uint32_t>(body.remaining());
  message.payload = body.rest();
  if (body.failed() || (fields % 2 == 1 && !body.at_end()))
    return fail(ErrorCode::corrupt, "the peer sent a message of the wrong length");
  return message;
}

void append_message(Bytes& out, const PeerMessage& message) {
  ByteWriter writer(out);
  if (message.id == MessageId::keep_alive) return writer.u32_be(0);
  const int fields = fields_of(message.id);
  writer.u32_be(static_cast<uint32_t>(1 + 4 * fields + message.payload.size()));
  writer.u8(static_cast<uint8_t>(message.id));
  if (fields > 0) writer.u32_be(message.block.piece);
  if (fields > 1) writer.u32_be(message.block.offset);
  if (fields > 2) writer.u32_be(message.block.bytes);
  writer.raw(message.payload);
}

Bytes encode_bitfield(const std::vector<bool>& bits) {
  Bytes out((bits.size() + 7) / 8, '\0');
  for (size_t i = 0; i < bits.size(); ++i)
    if (bits[i]) out[i / 8] = static_cast<char>(out[i / 8] | 0x80 >> i % 8);
  return out;
}

std::vector<bool> decode_bitfield(BytesView bytes) {
  std::vector<bool> bits(bytes.size() * 8);
  for (size_t i = 0; i < bits.size(); ++i) bits[i] = (bytes[i / 8] & 0x80 >> i % 8) != 0;
  return bits;
}

std::optional<Bytes> answer_hash_request(BytesView request, const std::vector<Bytes>& layers, uint32_t piece_bytes) {
  ByteReader in(request);
  in.raw(sha256_bytes);
  const uint32_t base = in.u32_be();
  const uint64_t index = in.u32_be(), count = in.u32_be(), proofs = in.u32_be();
  if (in.failed() || !in.at_end() || base != static_cast<uint32_t>(std::countr_zero(piece_bytes / block_bytes)) ||
      !std::has_single_bit(count) || count > hashes_of_a_request_max || index % count != 0 ||
      (index + count) * sha256_bytes > layers[0].size() || proofs + 1 >= layers.size())
    return std::nullopt;
  Bytes out = Bytes(request) + layers[0].substr(index * sha256_bytes, count * sha256_bytes);
  // The uncles within the requested range follow from its hashes, and are left out.
  for (size_t layer = std::countr_zero(count); layer <= proofs; ++layer)
    out += layers[layer].substr(((index >> layer) ^ 1) * sha256_bytes, sha256_bytes);
  return out;
}

}  // namespace asterism::swarms
