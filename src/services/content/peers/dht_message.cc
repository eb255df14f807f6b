#include "services/content/peers/dht_message.h"

#include "engine/base/proto_fields.h"

namespace asterism::content {

namespace {

constexpr std::string_view ipns_key_prefix = "/ipns/";

namespace dht_field {
constexpr uint64_t type = 1, key = 2, record = 3, closer = 8, provider = 9;
}
namespace dht_record_field {
constexpr uint64_t key = 1, value = 2;
}
namespace dht_peer_field {
constexpr uint64_t id = 1, address = 2;
}

Status check_dht_form(const ProtoReader& field) {
  if (field.failed()) return fail(ErrorCode::corrupt, "a message of the DHT is malformed");
  return {};
}

Status read_dht_peer(BytesView bytes, std::vector<PeerAddress>& peers) {
  if (peers.size() == DhtMessage::peers_max) return {};
  BytesView id_bytes;
  std::vector<Multiaddr> addresses;
  ProtoReader field(bytes);
  while (field.next()) {
    if (field.is_bytes(dht_peer_field::id)) id_bytes = field.bytes();
    if (!field.is_bytes(dht_peer_field::address) || addresses.size() == DhtMessage::addresses_max) continue;
    if (Result<Multiaddr> address = Multiaddr::decode(field.bytes())) addresses.push_back(std::move(*address));
  }
  if (Result<PeerId> id = PeerId::decode(id_bytes)) peers.push_back({.id = *id, .addresses = std::move(addresses)});
  return check_dht_form(field);
}

Result<Bytes> read_record_value(BytesView bytes) {
  BytesView value;
  ProtoReader field(bytes);
  while (field.next())
    if (field.is_bytes(dht_record_field::value)) value = field.bytes();
  TRY_STATUS(check_dht_form(field));
  return Bytes(value);
}

void write_dht_peer(ByteWriter& message, uint64_t field, const PeerAddress& peer) {
  Bytes bytes;
  ByteWriter out(bytes);
  write_bytes_field(out, dht_peer_field::id, peer.id.bytes());
  for (const Multiaddr& address : peer.addresses) write_bytes_field(out, dht_peer_field::address, address.bytes());
  write_bytes_field(message, field, bytes);
}

}  // namespace

Result<DhtMessage> DhtMessage::decode(BytesView bytes) {
  DhtMessage message;
  uint64_t type = 0;
  ProtoReader field(bytes);
  while (field.next()) {
    if (field.is_varint(dht_field::type)) type = field.value();
    if (field.is_bytes(dht_field::key)) message.key = field.bytes();
    if (field.is_bytes(dht_field::closer)) TRY_STATUS(read_dht_peer(field.bytes(), message.closer));
    if (field.is_bytes(dht_field::provider)) TRY_STATUS(read_dht_peer(field.bytes(), message.providers));
    if (field.is_bytes(dht_field::record)) {
      TRY(message.value, read_record_value(field.bytes()));
    }
  }
  TRY_STATUS(check_dht_form(field));
  if (type > std::to_underlying(Type::ping)) return fail(ErrorCode::unsupported, "the DHT has no request {}", type);
  if (message.key.size() > key_bytes_max)
    return fail(ErrorCode::too_large, "a key has {} bytes, and {} is the most", message.key.size(), key_bytes_max);
  message.type = static_cast<Type>(type);
  return message;
}

Bytes DhtMessage::encode() const {
  Bytes bytes;
  ByteWriter out(bytes);
  write_number_field(out, dht_field::type, std::to_underlying(type));
  write_bytes_field(out, dht_field::key, key);
  if (value) {
    Bytes record;
    ByteWriter record_out(record);
    write_bytes_field(record_out, dht_record_field::key, key);
    write_bytes_field(record_out, dht_record_field::value, *value);
    write_bytes_field(out, dht_field::record, record);
  }
  for (const PeerAddress& peer : closer) write_dht_peer(out, dht_field::closer, peer);
  for (const PeerAddress& peer : providers) write_dht_peer(out, dht_field::provider, peer);
  return bytes;
}

Bytes record_key(const PeerId& name) { return Bytes(ipns_key_prefix) + name.bytes(); }

Result<PeerId> name_of_record_key(BytesView key) {
  if (!key.starts_with(ipns_key_prefix)) return fail(ErrorCode::unsupported, "only IPNS records are stored here");
  return PeerId::decode(key.substr(ipns_key_prefix.size()));
}

}  // namespace asterism::content
