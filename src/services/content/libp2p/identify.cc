#include "services/content/libp2p/identify.h"

#include "engine/base/proto_fields.h"

namespace asterism::content {

namespace identify_field {
constexpr uint64_t public_key = 1, listen_address = 2, protocol = 3, observed_address = 4, version = 5, agent = 6;
}

static std::string printable_text(BytesView bytes) {
  std::string text(bytes.substr(0, Identify::text_bytes_max));
  for (char& each : text)
    if (each < ' ' || each > '~') each = '?';
  return text;
}

Result<Identify> Identify::decode(BytesView bytes) {
  Identify told;
  ProtoReader field(bytes);
  while (field.next()) {
    if (field.is_bytes(identify_field::agent)) told.agent = printable_text(field.bytes());
    if (field.is_bytes(identify_field::protocol) && told.protocols.size() < protocols_max)
      told.protocols.push_back(printable_text(field.bytes()));
    if (field.is_bytes(identify_field::listen_address) && told.listens_at.size() < addresses_max) {
      if (Result<Multiaddr> address = Multiaddr::decode(field.bytes())) told.listens_at.push_back(std::move(*address));
    }
  }
  if (field.failed()) return fail(ErrorCode::corrupt, "the peer's identify message is malformed");
  return told;
}

Bytes Identify::encode(const PublicKey& key, const Multiaddr& observed) const {
  Bytes bytes;
  ByteWriter out(bytes);
  write_bytes_field(out, identify_field::public_key, key.encode());
  for (const Multiaddr& address : listens_at) write_bytes_field(out, identify_field::listen_address, address.bytes());
  for (const std::string& protocol : protocols) write_bytes_field(out, identify_field::protocol, protocol);
  write_bytes_field(out, identify_field::observed_address, observed.bytes());
  write_bytes_field(out, identify_field::version, "ipfs/0.1.0");
  write_bytes_field(out, identify_field::agent, agent);
  return bytes;
}

void Identify::update(Identify newer) {
  if (!newer.agent.empty()) agent = std::move(newer.agent);
  if (!newer.listens_at.empty()) listens_at = std::move(newer.listens_at);
  if (!newer.protocols.empty()) protocols = std::move(newer.protocols);
}

}  // namespace asterism::content
