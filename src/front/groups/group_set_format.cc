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

Status parse(BytesView bytes, google::protobuf::MessageLite& message) {
  if (message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return {};
  return fail(ErrorCode::corrupt, "a malformed {}", message.GetTypeName());
}

Result<bool> read_record(const OrderedMap& map, BytesView key, google::protobuf::MessageLite& record) {
  TRY(const auto stored, map.get(key));
  if (!stored) return false;
  TRY_STATUS(parse(*stored, record));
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

void add_outcome(Reply& reply, Result<Bytes> outcome) {
  Outcome& added = *reply.add_outcomes();
  if (outcome) return added.set_value(std::move(*outcome));
  added.set_error(static_cast<uint32_t>(outcome.error().code) + 1);
  added.set_value(std::move(outcome.error().message));
}

Result<Bytes> take_outcome(Outcome& outcome) {
  Bytes value = std::move(*outcome.mutable_value());
  if (outcome.error() == 0) return value;
  const uint32_t code = std::min(outcome.error() - 1, static_cast<uint32_t>(ErrorCode::internal));
  return fail(Error{static_cast<ErrorCode>(code), std::move(value)});
}

}  // namespace asterism::group_set
