// The messages between peers: BEP 3, the fast extension (BEP 6), extensions (BEP 10) and hashes (BEP 52). Pure.
#pragma once

#include <optional>
#include <vector>

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace asterism::swarms {

struct Handshake {
  static constexpr BytesView prefix = "\023BitTorrent protocol";
  /// Some clients send their id only after they have the other side's handshake.
  static constexpr size_t bytes_before_id = 48, bytes = 68;

  Bytes swarm{}, peer_id{};
  bool fast = true, extensions = true;
  /// The swarm has a hybrid torrent's v1 name, and the answer may have its v2 name (BEP 52).
  bool offers_v2 = false;

  Bytes encode() const;
  /// Of at least `bytes_before_id` bytes. Errors: corrupt.
  static Result<Handshake> decode(BytesView in);
};

enum class MessageId : uint8_t {
  choke = 0,
  unchoke = 1,
  interested = 2,
  not_interested = 3,
  have = 4,
  bitfield = 5,
  request = 6,
  piece = 7,
  cancel = 8,
  suggest = 13,
  have_all = 14,
  have_none = 15,
  reject = 16,
  allowed_fast = 17,
  extended = 20,
  hash_request = 21,
  hashes = 22,
  hash_reject = 23,
  keep_alive = 255,
};

struct Block {
  uint32_t piece = 0, offset = 0, bytes = 0;
  bool operator==(const Block&) const = default;
};

struct PeerMessage {
  static constexpr size_t bytes_max = 132 << 10;

  MessageId id = MessageId::keep_alive;
  Block block{};  // as far as the message has its fields
  BytesView payload{};
};

/// Takes a message from the front of `in`; nothing if it is not whole yet. Errors: corrupt, too_large.
Result<std::optional<PeerMessage>> take_message(BytesView& in);
void append_message(Bytes& out, const PeerMessage& message);

Bytes encode_bitfield(const std::vector<bool>& bits);
/// With the spare bits of the last byte.
std::vector<bool> decode_bitfield(BytesView bytes);

/// The payload of `hashes` for that of a `hash_request`, from a file's merkle_layers(); nothing if it must be rejected.
std::optional<Bytes> answer_hash_request(BytesView request, const std::vector<Bytes>& layers, uint32_t piece_bytes);

}  // namespace asterism::swarms
