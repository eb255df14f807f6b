#include "services/content/peers/bitswap_message.h"

#include "engine/base/proto_fields.h"

namespace asterism::content {

namespace {

namespace bitswap_field {
constexpr uint64_t wantlist = 1, block = 3, presence = 4;
}
namespace wantlist_field {
constexpr uint64_t entry = 1, full = 2;
}
namespace want_field {
constexpr uint64_t cid = 1, priority = 2, cancel = 3, wants_have = 4, send_dont_have = 5;
}
namespace block_field {
constexpr uint64_t prefix = 1, data = 2;
}
namespace presence_field {
constexpr uint64_t cid = 1, is_absent = 2;
}

Status check_bitswap_form(const ProtoReader& field) {
  if (field.failed()) return fail(ErrorCode::corrupt, "a message of bitswap is malformed");
  return {};
}

Status read_want(BytesView bytes, std::vector<WantlistEntry>& wants) {
  WantlistEntry want;
  BytesView cid_bytes;
  bool cancels = false;
  ProtoReader field(bytes);
  while (field.next()) {
    if (field.is_bytes(want_field::cid)) cid_bytes = field.bytes();
    if (field.is_varint(want_field::priority)) want.priority = static_cast<int32_t>(field.value());
    if (field.is_varint(want_field::cancel)) cancels = field.value() != 0;
    if (field.is_varint(want_field::wants_have) && field.value() != 0) want.kind = WantlistEntry::Kind::have;
    if (field.is_varint(want_field::send_dont_have)) want.sends_dont_have = field.value() != 0;
  }
  if (cancels) want.kind = WantlistEntry::Kind::cancel;
  if (Result<Cid> cid = Cid::decode(cid_bytes)) {
    want.cid = std::move(*cid);
    wants.push_back(std::move(want));
  }
  return check_bitswap_form(field);
}

Status read_wantlist(BytesView bytes, BitswapMessage& message) {
  ProtoReader field(bytes);
  while (field.next()) {
    if (field.is_varint(wantlist_field::full)) message.replaces_wantlist = field.value() != 0;
    if (field.is_bytes(wantlist_field::entry) && message.wants.size() < BitswapMessage::entries_max)
      TRY_STATUS(read_want(field.bytes(), message.wants));
  }
  return check_bitswap_form(field);
}

Status read_sent_block(const Buffer& bytes, std::vector<SentBlock>& blocks) {
  SentBlock block;
  BytesView prefix_bytes;
  ProtoReader field(bytes);
  while (field.next()) {
    if (field.is_bytes(block_field::prefix)) prefix_bytes = field.bytes();
    if (field.is_bytes(block_field::data)) block.bytes = bytes.slice(field.bytes());
  }
  if (block.bytes.size() > block_bytes_max)
    return fail(ErrorCode::too_large, "a block has {} bytes, and {} is the most", block.bytes.size(), block_bytes_max);
  ByteReader prefix(prefix_bytes);
  const uint64_t version = prefix.varint();
  block.prefix.codec = prefix.varint();
  block.prefix.hash.function = prefix.varint();
  const uint64_t digest_bytes = prefix.varint();
  if (!prefix.failed() && version <= 1 && digest_bytes <= Multihash::digest_bytes_max) {
    block.prefix.version = static_cast<uint8_t>(version);
    block.prefix.hash.digest.resize(digest_bytes);
    blocks.push_back(std::move(block));
  }
  return check_bitswap_form(field);
}

Status read_presence(BytesView bytes, std::vector<BlockPresence>& presences) {
  BytesView cid_bytes;
  bool is_present = true;
  ProtoReader field(bytes);
  while (field.next()) {
    if (field.is_bytes(presence_field::cid)) cid_bytes = field.bytes();
    if (field.is_varint(presence_field::is_absent)) is_present = field.value() == 0;
  }
  if (Result<Cid> cid = Cid::decode(cid_bytes)) presences.push_back({.cid = std::move(*cid), .is_present = is_present});
  return check_bitswap_form(field);
}

Bytes encode_wantlist(const BitswapMessage& message) {
  Bytes list;
  ByteWriter list_out(list);
  for (const WantlistEntry& want : message.wants) {
    Bytes entry;
    ByteWriter out(entry);
    write_bytes_field(out, want_field::cid, want.cid.bytes());
    write_number_field(out, want_field::priority, static_cast<uint64_t>(want.priority));
    if (want.kind == WantlistEntry::Kind::cancel) write_number_field(out, want_field::cancel, 1);
    if (want.kind == WantlistEntry::Kind::have) write_number_field(out, want_field::wants_have, 1);
    if (want.sends_dont_have) write_number_field(out, want_field::send_dont_have, 1);
    write_bytes_field(list_out, wantlist_field::entry, entry);
  }
  if (message.replaces_wantlist) write_number_field(list_out, wantlist_field::full, 1);
  return list;
}

void write_sent_block(BufferWriter& message, const SentBlock& block) {
  Bytes prefix;
  ByteWriter prefix_out(prefix);
  prefix_out.varint(block.prefix.version);
  prefix_out.varint(block.prefix.codec);
  prefix_out.varint(block.prefix.hash.function);
  prefix_out.varint(block.prefix.hash.digest.size());
  Bytes head;
  ByteWriter head_out(head);
  write_bytes_field(head_out, block_field::prefix, prefix);
  write_tag(head_out, block_field::data, WireType::sized);
  head_out.varint(block.bytes.size());
  ByteWriter out(message.tail());
  write_tag(out, bitswap_field::block, WireType::sized);
  out.varint(head.size() + block.bytes.size());
  out.raw(head);
  message.add(block.bytes);
}

}  // namespace

Result<BitswapMessage> BitswapMessage::decode(const Buffer& bytes) {
  BitswapMessage message;
  ProtoReader field(bytes);
  while (field.next()) {
    if (field.is_bytes(bitswap_field::wantlist)) TRY_STATUS(read_wantlist(field.bytes(), message));
    if (field.is_bytes(bitswap_field::block) && message.blocks.size() < entries_max)
      TRY_STATUS(read_sent_block(bytes.slice(field.bytes()), message.blocks));
    if (field.is_bytes(bitswap_field::presence) && message.presences.size() < entries_max)
      TRY_STATUS(read_presence(field.bytes(), message.presences));
  }
  TRY_STATUS(check_bitswap_form(field));
  return message;
}

Buffers BitswapMessage::encode() const {
  BufferWriter message;
  ByteWriter out(message.tail());
  if (!wants.empty() || replaces_wantlist) write_bytes_field(out, bitswap_field::wantlist, encode_wantlist(*this));
  for (const SentBlock& block : blocks) write_sent_block(message, block);
  for (const BlockPresence& presence : presences) {
    Bytes entry;
    ByteWriter entry_out(entry);
    write_bytes_field(entry_out, presence_field::cid, presence.cid.bytes());
    write_number_field(entry_out, presence_field::is_absent, !presence.is_present);
    write_bytes_field(out, bitswap_field::presence, entry);
  }
  Bytes length;
  ByteWriter(length).varint(message.size());
  Buffers pieces = message.take();
  pieces.insert(pieces.begin(), std::move(length));
  return pieces;
}

}  // namespace asterism::content
