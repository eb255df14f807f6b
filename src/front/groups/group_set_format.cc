#include "front/groups/group_set_format.h"

#include "engine/base/assert.h"

namespace asterism::group_set {

Bytes make_key(KeyKind kind, std::initializer_list<uint64_t> numbers, BytesView name) {
  Bytes key;
  ByteWriter out(key);
  out.u8(0xff);
  out.u8(static_cast<uint8_t>(kind));
  for (const uint64_t number : numbers) out.u64_be(number);
  out.raw(name);
  return key;
}

Bytes end_key(KeyKind kind) {
  Bytes key = make_key(kind);
  ++key.back();
  return key;
}

uint64_t number_in(BytesView key) {
  ASSERT(key.size() >= key_prefix_bytes + sizeof(uint64_t));
  return load_big_endian<uint64_t>(key.data() + key_prefix_bytes);
}

Result<bool> read_record(const OrderedMap& map, BytesView key, google::protobuf::MessageLite& record) {
  TRY(const auto stored, map.get(key));
  if (!stored) return false;
  TRY_STATUS(parse_into(*stored, record));
  return true;
}

Result<uint64_t> read_number(const OrderedMap& map, BytesView key) {
  Number number;
  TRY_STATUS(read_record(map, key, number));
  return number.value();
}

Bytes encode_number(uint64_t value) {
  Number number;
  number.set_value(value);
  return number.SerializeAsString();
}

Status check_size(std::string_view what, BytesView message) {
  if (message.size() <= message_bytes_max) return {};
  return fail(ErrorCode::too_large, "{} has {} bytes; the limit is {}", what, message.size(), message_bytes_max);
}

std::unexpected<Error> has_split(uint32_t group) { return fail(ErrorCode::wrong_epoch, "group {} has split", group); }

static Result<BatchView> batch_in(BytesView bytes) {
  BatchView batch;
  ProtoReader field(bytes);
  while (field.next()) {
    if (field.number() == Batch::kCommandsFieldNumber) batch.commands.push_back(field.bytes());
    if (field.number() == Batch::kSessionFieldNumber) batch.id.session = field.value();
    if (field.number() == Batch::kSequenceFieldNumber) batch.id.sequence = field.value();
    if (field.number() == Batch::kSinceFieldNumber) batch.id.since = field.value();
    if (field.number() == Batch::kDepthFieldNumber) batch.depth = static_cast<uint32_t>(field.value());
  }
  if (field.failed()) return fail(ErrorCode::corrupt, "a malformed batch");
  return batch;
}

Result<EntryView> EntryView::in(BytesView bytes) {
  EntryView entry;
  ProtoReader field(bytes);
  while (field.next()) {
    if (field.number() == Entry::kTimeUsFieldNumber) entry.other.set_time_us(static_cast<int64_t>(field.value()));
    if (field.number() == Entry::kLevelFieldNumber) entry.other.set_level(static_cast<uint32_t>(field.value()));
    if (field.number() != Entry::kBatchFieldNumber) continue;
    TRY(entry.batch, batch_in(field.bytes()));
  }
  if (!entry.batch || field.failed()) TRY_STATUS(parse_into(bytes, entry.other));
  return entry;
}

Bytes encode_request(uint32_t group, const BatchView& batch) {
  const auto write_batch = [&](auto& out) {
    out.fixed64(Batch::kSessionFieldNumber, batch.id.session);
    out.varint(Batch::kSequenceFieldNumber, batch.id.sequence);
    out.varint(Batch::kSinceFieldNumber, batch.id.since);
    for (const BytesView command : batch.commands) out.item(Batch::kCommandsFieldNumber, command);
    out.varint(Batch::kDepthFieldNumber, batch.depth);
  };
  const auto write_entry = [&](auto& out) { out.message(Entry::kBatchFieldNumber, write_batch); };
  const auto write_request = [&](auto& out) {
    out.varint(Request::kGroupFieldNumber, group);
    out.message(Request::kEntryFieldNumber, write_entry);
  };
  Bytes request;
  append_fields(request, write_request, joined_bytes_max);
  return request;
}

std::optional<EntryRequest> entry_request_in(BytesView request) {
  uint32_t group = 0;
  for (ProtoReader field(request); field.next();) {
    if (field.number() == Request::kGroupFieldNumber) group = static_cast<uint32_t>(field.value());
    if (field.number() == Request::kEntryFieldNumber && field.bytes().end() == request.end())
      return EntryRequest{.group = group, .entry_offset = request.size() - field.bytes().size()};
  }
  return std::nullopt;
}

void append_outcome(Bytes& reply, const Result<Bytes>& outcome) {
  const BytesView value = outcome ? *outcome : outcome.error().message;
  const auto write_outcome = [&](auto& out) {
    out.varint(Outcome::kErrorFieldNumber, outcome ? 0 : static_cast<uint32_t>(outcome.error().code) + 1);
    out.bytes(Outcome::kValueFieldNumber, value);
  };
  const auto write_reply = [&](auto& out) { out.message(Reply::kOutcomesFieldNumber, write_outcome); };
  // Behind a large value the index would cause a second copy.
  append_fields(reply, write_reply, value.size() > reply.capacity() ? joined_bytes_max : 0);
}

static Result<Bytes> outcome_in(BytesView bytes) {
  uint64_t error = 0;
  BytesView value;
  ProtoReader field(bytes);
  while (field.next()) {
    if (field.number() == Outcome::kErrorFieldNumber) error = field.value();
    if (field.number() == Outcome::kValueFieldNumber) value = field.bytes();
  }
  if (field.failed()) return fail(ErrorCode::corrupt, "a malformed outcome");
  if (error == 0) return Bytes(value);
  const uint64_t code = std::min(error - 1, static_cast<uint64_t>(ErrorCode::internal));
  return fail(Error{static_cast<ErrorCode>(code), std::string(value)});
}

Result<Outcomes> Outcomes::in(BytesView reply) {
  Outcomes outcomes;
  size_t count = 0;
  ProtoReader field(reply);
  while (field.next()) {
    if (field.number() == Reply::kIndexFieldNumber) outcomes.index = field.value();
    if (field.number() == Reply::kExpiredFieldNumber) outcomes.has_expired = field.value() != 0;
    if (field.number() == Reply::kHasSplitFieldNumber) outcomes.has_split = field.value() != 0;
    count += field.number() == Reply::kOutcomesFieldNumber;
  }
  if (field.failed()) return fail(ErrorCode::corrupt, "a malformed reply");
  outcomes.values.reserve(count);
  for (ProtoReader again(reply); again.next();)
    if (again.number() == Reply::kOutcomesFieldNumber) outcomes.values.push_back(outcome_in(again.bytes()));
  return outcomes;
}

}  // namespace asterism::group_set
