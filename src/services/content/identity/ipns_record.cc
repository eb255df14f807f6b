#include "services/content/identity/ipns_record.h"

#include "engine/base/ascii.h"
#include "engine/base/calendar.h"
#include "engine/base/proto_fields.h"
#include "services/content/ipld/dag_cbor.h"

namespace asterism::content {

namespace {

constexpr std::string_view signature_prefix = "ipns-signature:";

/// The protocol buffer IpnsEntry. Its first six fields are those of version 1.
struct IpnsEntry {
  enum Field : uint8_t {
    value = 1,
    signature_v1,
    validity_type,
    validity,
    sequence,
    ttl,
    public_key,
    signature_v2,
    data
  };

  BytesView bytes[data + 1]{};  // by the field's number
  uint64_t numbers[data + 1]{};
};

std::unexpected<Error> invalid_record(std::string_view why) {
  return fail(ErrorCode::invalid_argument, "invalid IPNS record: {}", why);
}

Result<IpnsEntry> decode_entry(BytesView bytes) {
  if (bytes.size() > IpnsRecord::bytes_max) return invalid_record("it has more than 10 KiB");
  IpnsEntry entry;
  ProtoReader field(bytes);
  while (field.next()) {
    if (field.number() > IpnsEntry::data) continue;
    entry.bytes[field.number()] = field.bytes();
    entry.numbers[field.number()] = field.value();
  }
  if (field.failed()) return invalid_record("it is no protocol buffer");
  return entry;
}

Result<IpnsRecord> record_of(const IpnsEntry& entry) {
  const Result<Node> data = decode_dag_cbor(entry.bytes[IpnsEntry::data]);
  if (!data) return invalid_record("it has no data of version 2");
  const Bytes* value = (*data)["Value"].as_bytes();
  const Bytes* validity = (*data)["Validity"].as_bytes();
  const std::optional<uint64_t> sequence = (*data)["Sequence"].as_unsigned();
  const uint64_t ttl = (*data)["TTL"].as_unsigned().value_or(0);
  if (value == nullptr || validity == nullptr || !sequence || (*data)["ValidityType"].as_unsigned() != 0U)
    return invalid_record("its data lacks a field");
  const bool has_v1 = !entry.bytes[IpnsEntry::signature_v1].empty() || !entry.bytes[IpnsEntry::value].empty();
  const bool agree = entry.bytes[IpnsEntry::value] == *value && entry.bytes[IpnsEntry::validity] == *validity &&
                     entry.numbers[IpnsEntry::sequence] == *sequence && entry.numbers[IpnsEntry::ttl] == ttl &&
                     entry.numbers[IpnsEntry::validity_type] == 0;
  if (has_v1 && !agree) return invalid_record("its fields of version 1 differ from its data");
  TRY(const WallTime until, from_rfc3339(*validity));
  const Result<Cid> binary = Cid::decode(*value);  // as the first records had it
  return IpnsRecord{.value = binary ? "/ipfs/" + binary->text() : *value,
                    .sequence = *sequence,
                    .valid_until = until,
                    .ttl = std::chrono::nanoseconds(std::min<uint64_t>(ttl, INT64_MAX))};
}

}  // namespace

std::string to_rfc3339(WallTime time) { return format_utc("%E4Y-%m-%dT%H:%M:%E*SZ", time); }

Result<WallTime> from_rfc3339(std::string_view text) {
  if (const auto time = parse_utc("%E4Y-%m-%dT%H:%M:%E*S%Ez", in_capitals(text))) return *time;
  return fail(ErrorCode::invalid_argument, "the time is not in the form of RFC 3339");
}

Bytes sign_record(const PrivateKey& key, const IpnsRecord& record) {
  const std::string validity = to_rfc3339(record.valid_until);
  const auto ttl = static_cast<uint64_t>(record.ttl / 1ns);
  const Bytes data = encode_dag_cbor(Node::map({{"Value", Node::bytes(record.value)},
                                                {"Validity", Node::bytes(validity)},
                                                {"ValidityType", Node::integer(0)},
                                                {"Sequence", Node::unsigned_integer(record.sequence)},
                                                {"TTL", Node::unsigned_integer(ttl)}}));
  Bytes bytes;
  ByteWriter out(bytes);
  write_bytes_field(out, IpnsEntry::value, record.value);
  write_bytes_field(out, IpnsEntry::signature_v1, key.sign(record.value + validity + "EOL"));
  write_number_field(out, IpnsEntry::validity_type, 0);
  write_bytes_field(out, IpnsEntry::validity, validity);
  write_number_field(out, IpnsEntry::sequence, record.sequence);
  write_number_field(out, IpnsEntry::ttl, ttl);
  write_bytes_field(out, IpnsEntry::signature_v2, key.sign(std::string(signature_prefix) + data));
  write_bytes_field(out, IpnsEntry::data, data);
  return bytes;
}

Result<IpnsRecord> decode_record(BytesView bytes) {
  TRY(const IpnsEntry entry, decode_entry(bytes));
  return record_of(entry);
}

Result<IpnsRecord> verify_record(const PeerId& name, BytesView bytes, WallTime now) {
  TRY(const IpnsEntry entry, decode_entry(bytes));
  std::optional<PublicKey> key = name.public_key();
  if (!entry.bytes[IpnsEntry::public_key].empty()) {
    TRY(key, PublicKey::decode(entry.bytes[IpnsEntry::public_key]));
  }
  if (!key || PeerId::of(*key) != name) return invalid_record("its public key is not that of the name");
  const Bytes message = std::string(signature_prefix).append(entry.bytes[IpnsEntry::data]);
  if (!key->verify(message, entry.bytes[IpnsEntry::signature_v2])) return invalid_record("its signature is wrong");
  TRY(IpnsRecord record, record_of(entry));
  if (record.valid_until <= now) return invalid_record("it has expired");
  return record;
}

}  // namespace asterism::content
