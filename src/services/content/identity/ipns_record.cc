#include "services/content/identity/ipns_record.h"

#include "engine/base/ascii.h"
#include "services/content/ipld/dag_cbor.h"
#include "services/content/ipld/proto_wire.h"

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

  ProtoField fields[data + 1]{};  // by number

  BytesView bytes_of(Field field) const { return fields[field].bytes; }
  uint64_t number_of(Field field) const { return fields[field].value; }
};

std::unexpected<Error> invalid_record(std::string_view why) {
  return fail(ErrorCode::invalid_argument, "invalid IPNS record: {}", why);
}

Result<IpnsEntry> decode_entry(BytesView bytes) {
  if (bytes.size() > IpnsRecord::bytes_max) return invalid_record("it has more than 10 KiB");
  IpnsEntry entry;
  ByteReader in(bytes);
  while (const std::optional<ProtoField> field = read_field(in))
    if (field->number <= IpnsEntry::data) entry.fields[field->number] = *field;
  if (in.failed()) return invalid_record("it is no protocol buffer");
  return entry;
}

Result<IpnsRecord> record_of(const IpnsEntry& entry) {
  const Result<Node> data = decode_dag_cbor(entry.bytes_of(IpnsEntry::data));
  if (!data) return invalid_record("it has no data of version 2");
  const Bytes* value = (*data)["Value"].as_bytes();
  const Bytes* validity = (*data)["Validity"].as_bytes();
  const std::optional<uint64_t> sequence = (*data)["Sequence"].as_unsigned();
  const uint64_t ttl = (*data)["TTL"].as_unsigned().value_or(0);
  if (value == nullptr || validity == nullptr || !sequence || (*data)["ValidityType"].as_unsigned() != 0U)
    return invalid_record("its data lacks a field");
  const bool has_v1 = !entry.bytes_of(IpnsEntry::signature_v1).empty() || !entry.bytes_of(IpnsEntry::value).empty();
  const bool agree = entry.bytes_of(IpnsEntry::value) == *value && entry.bytes_of(IpnsEntry::validity) == *validity &&
                     entry.number_of(IpnsEntry::sequence) == *sequence && entry.number_of(IpnsEntry::ttl) == ttl &&
                     entry.number_of(IpnsEntry::validity_type) == 0;
  if (has_v1 && !agree) return invalid_record("its fields of version 1 differ from its data");
  TRY(const WallTime until, from_rfc3339(*validity));
  const Result<Cid> binary = Cid::decode(*value);  // as the first records had it
  return IpnsRecord{.value = binary ? "/ipfs/" + binary->text() : *value,
                    .sequence = *sequence,
                    .valid_until = until,
                    .ttl = std::chrono::nanoseconds(std::min<uint64_t>(ttl, INT64_MAX))};
}

/// Reads the numbers of a text that has digits where the pattern has 0, and its other characters elsewhere.
std::optional<std::vector<int>> numbers_by_pattern(std::string_view text, std::string_view pattern) {
  std::vector<int> numbers{0};
  if (text.size() != pattern.size()) return std::nullopt;
  for (size_t place = 0; place < pattern.size(); ++place) {
    if (pattern[place] == '0' ? !is_digit(text[place]) : to_lower(text[place]) != pattern[place]) return std::nullopt;
    if (pattern[place] == '0')
      numbers.back() = numbers.back() * 10 + (text[place] - '0');
    else
      numbers.push_back(0);
  }
  return numbers;
}

}  // namespace

std::string to_rfc3339(WallTime time) {
  using namespace std::chrono;
  const sys_time<microseconds> point{microseconds(time.us)};
  const year_month_day date{floor<days>(point)};
  const hh_mm_ss of_day{point - floor<days>(point)};
  std::string text =
      fmt::format("{:04}-{:02}-{:02}T{:02}:{:02}:{:02}.{:06}", static_cast<int>(date.year()),
                  static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()), of_day.hours().count(),
                  of_day.minutes().count(), of_day.seconds().count(), of_day.subseconds().count());
  text.erase(text.find_last_not_of('0') + 1);
  if (text.ends_with('.')) text.pop_back();
  return text + 'Z';
}

Result<WallTime> from_rfc3339(std::string_view text) {
  using namespace std::chrono;
  constexpr std::string_view pattern = "0000-00-00t00:00:00";
  const auto malformed = [] { return fail(ErrorCode::invalid_argument, "the time is not in the form of RFC 3339"); };
  const auto numbers = numbers_by_pattern(text.substr(0, pattern.size()), pattern);
  if (!numbers) return malformed();
  const std::vector<int>& at = *numbers;
  const year_month_day date{year(at[0]), month(static_cast<unsigned>(at[1])), day(static_cast<unsigned>(at[2]))};
  if (!date.ok() || at[3] > 23 || at[4] > 59 || at[5] > 60) return malformed();
  microseconds time = sys_days(date).time_since_epoch() + hours(at[3]) + minutes(at[4]) + seconds(at[5]);
  text.remove_prefix(pattern.size());
  if (text.starts_with('.')) {
    text.remove_prefix(1);
    for (int64_t unit = 100'000; !text.empty() && is_digit(text.front()); unit /= 10, text.remove_prefix(1))
      time += microseconds(unit * (text.front() - '0'));
  }
  if (text == "Z" || text == "z") return WallTime{time.count()};
  const bool has_sign = text.starts_with('+') || text.starts_with('-');
  const auto offset = has_sign ? numbers_by_pattern(text.substr(1), "00:00") : std::nullopt;
  if (!offset) return malformed();
  time -= (hours(offset->front()) + minutes(offset->back())) * (text.front() == '+' ? 1 : -1);
  return WallTime{time.count()};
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
  if (!entry.bytes_of(IpnsEntry::public_key).empty()) {
    TRY(key, PublicKey::decode(entry.bytes_of(IpnsEntry::public_key)));
  }
  if (!key || PeerId::of(*key) != name) return invalid_record("its public key is not that of the name");
  const Bytes message = std::string(signature_prefix).append(entry.bytes_of(IpnsEntry::data));
  if (!key->verify(message, entry.bytes_of(IpnsEntry::signature_v2))) return invalid_record("its signature is wrong");
  TRY(IpnsRecord record, record_of(entry));
  if (record.valid_until <= now) return invalid_record("it has expired");
  return record;
}

}  // namespace asterism::content
