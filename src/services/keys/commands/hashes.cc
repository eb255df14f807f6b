// The commands of hashes. A field's entry has its number in the order of insertion as a varint, and its value.
#include "services/keys/commands/hashes.h"

#include "engine/base/large_bytes.h"
#include "engine/base/work.h"
#include "services/keys/commands/members.h"
#include "services/keys/commands/table.h"
#include "services/keys/resp/number.h"

namespace asterism::keys::hashes {

namespace {

/// Up to here the fields come in the order of their insertion, as from Redis.
constexpr uint64_t ordered_fields_max = 512;

uint64_t number_in(BytesView stored) { return ByteReader(stored).varint(); }

BytesView value_in(BytesView stored) {
  ByteReader in(stored);
  in.varint();
  return in.rest();
}

void write_value(resp::Reply& reply, BytesView stored) { reply.bulk(value_in(stored)); }

Status hset(Call& call) {
  if (call.left() % 2 == 0) return wrong_arity(call.command.name);
  TRY(Key key, call.key(Type::hash));
  uint64_t added = 0;
  while (call.left() > 0) {
    TRY(HashField field, HashField::find(key, call.next()));
    added += !field.value();
    TRY_STATUS(field.set(call.next()));
    if (field.expiry_ms() != 0) TRY_STATUS(field.set_expiry(0));
  }
  TRY_STATUS(key.save());
  return call.command.name == "hmset" ? call.ok() : call.answer_count(added);
}

Status hsetnx(Call& call) {
  TRY(Key key, call.key(Type::hash));
  TRY(HashField field, HashField::find(key, call.next()));
  if (field.value()) return call.answer(0);
  TRY_STATUS(field.set(call.next()));
  TRY_STATUS(key.save());
  return call.answer(1);
}

Status hget(Call& call) {
  TRY(Key key, call.key(Type::hash));
  if (call.command.name == "hmget") call.reply.array(call.left());
  for (const BytesView name : call.rest()) {
    TRY(const HashField field, HashField::find(key, name));
    TRY_STATUS(call.answer_bulk(field.value()));
  }
  return {};
}

Status hexists(Call& call) {
  TRY(Key key, call.key(Type::hash));
  TRY(const HashField field, HashField::find(key, call.next()));
  return call.answer(field.value().has_value());
}

Status hstrlen(Call& call) {
  TRY(Key key, call.key(Type::hash));
  TRY(const HashField field, HashField::find(key, call.next()));
  return call.answer_count(field.value().value_or("").size());
}

Status hdel(Call& call) {
  TRY(Key key, call.key(Type::hash));
  uint64_t removed = 0;
  for (const BytesView name : call.rest()) {
    const Bytes field = member_key(name);
    TRY(const uint64_t expiry_ms, key.expiry_of(field));
    if (key.hides(expiry_ms)) continue;
    TRY_STATUS(key.change_expiry(field, expiry_ms, 0));
    TRY(const bool existed, key.members.remove(field));
    removed += existed;
  }
  if (removed > 0) TRY_STATUS(key.save());
  return call.answer_count(removed);
}

template <bool with_names, bool with_values>
Status list(Call& call) {
  TRY(Key key, call.key(Type::hash));
  TRY_STATUS(call.keys.remove_expired_fields(key));
  const uint64_t size = member_count(key);
  with_names&& with_values ? call.reply.map(size) : call.reply.array(size);
  const auto write = [&](BytesView at, BytesView stored) {
    if (with_names) call.reply.bulk(member_in(at));
    if (with_values) write_value(call.reply, stored);
    return true;
  };
  TRY(const auto fields, ordered_fields(key));
  if (!fields) return key.members.visit(0, size, write);
  for (const Tree::Item& field : *fields) write(field.key, field.value);
  return {};
}

Status hincrby(Call& call) {
  TRY(const int64_t step, to_integer(call.arguments[3]));
  TRY(Key key, call.key(Type::hash));
  TRY(HashField field, HashField::find(key, call.next()));
  const std::optional<int64_t> before = resp::parse_integer(field.value().value_or("0"));
  if (!before) return refuse("ERR hash value is not an integer");
  TRY(const int64_t after, checked_sum(*before, step));
  TRY_STATUS(field.set(std::to_string(after)));
  TRY_STATUS(key.save());
  return call.answer(after);
}

Status hincrbyfloat(Call& call) {
  const BytesView step = call.arguments[3];
  if (!resp::parse_double(step)) return refuse("ERR value is not a valid float");
  if (!resp::add_decimals("0", step)) return refuse("ERR value is NaN or Infinity");
  TRY(Key key, call.key(Type::hash));
  TRY(HashField field, HashField::find(key, call.next()));
  const BytesView before = field.value().value_or("0");
  if (!resp::parse_double(before)) return refuse("ERR hash value is not a float");
  const std::optional<std::string> after = resp::add_decimals(before, step);
  if (!after) return refuse("ERR increment would produce NaN or Infinity");
  TRY_STATUS(field.set(*after));
  TRY_STATUS(key.save());
  return call.answer_bulk(*after);
}

Status hlen(Call& call) { return count_members(call, Type::hash); }
Status hscan(Call& call) { return scan_members(call, Type::hash, write_value); }
Status hrandfield(Call& call) { return random_members(call, Type::hash, "withvalues", write_value); }

}  // namespace

constexpr Command table[] = {
    {"hset", -4, flag::adds, one_key, hset},
    {"hmset", -4, flag::adds, one_key, hset},
    {"hsetnx", 4, flag::adds, one_key, hsetnx},
    {"hget", 3, flag::reads, one_key, hget},
    {"hmget", -3, flag::reads, one_key, hget},
    {"hexists", 3, flag::reads, one_key, hexists},
    {"hstrlen", 3, flag::reads, one_key, hstrlen},
    {"hdel", -3, flag::writes, one_key, hdel},
    {"hlen", 2, flag::reads, one_key, hlen},
    {"hkeys", 2, flag::reads, one_key, list<true, false>},
    {"hvals", 2, flag::reads, one_key, list<false, true>},
    {"hgetall", 2, flag::reads, one_key, list<true, true>},
    {"hincrby", 4, flag::adds, one_key, hincrby},
    {"hincrbyfloat", 4, flag::adds, one_key, hincrbyfloat},
    {"hscan", -3, flag::reads, one_key, hscan},
    {"hrandfield", -2, flag::reads, one_key, hrandfield},
};

}  // namespace asterism::keys::hashes

namespace asterism::keys {

Commands hash_commands() { return hashes::table; }

Result<HashField> HashField::find(Key& hash, BytesView name) {
  HashField field(hash, member_key(name));
  TRY(field.stored_, hash.members.get(field.key_));
  if (hash.expiring_fields == 0 || !field.stored_) return field;
  TRY(field.expiry_ms_, hash.expiry_of(field.key_));
  if (hash.hides(field.expiry_ms_)) field.stored_.reset();
  return field;
}

std::optional<BytesView> HashField::value() const {
  return stored_ ? std::optional(hashes::value_in(*stored_)) : std::nullopt;
}

Status HashField::set(BytesView value) {
  if (!stored_ && expiry_ms_ != 0) TRY_STATUS(set_expiry(0));
  Bytes entry;
  ByteWriter(entry).varint(stored_ ? hashes::number_in(*stored_) : hash_.count++);
  append_in_slices(entry, value);
  TRY_STATUS(hash_.members.put(key_, entry));
  return {};
}

Status HashField::set_expiry(uint64_t time_ms) {
  // The name is stored twice more, and the removal in the background must not reach a limit.
  if (time_ms != 0 && member_in(key_).size() > key_bytes_max)
    return fail(ErrorCode::too_large, "a field that expires has a name of at most {} bytes; nothing was changed",
                key_bytes_max);
  return hash_.change_expiry(key_, std::exchange(expiry_ms_, time_ms), time_ms);
}

Status HashField::remove() {
  TRY_STATUS(set_expiry(0));
  TRY_STATUS(hash_.members.remove(key_));
  return {};
}

BytesView value_of_field(BytesView stored) { return hashes::value_in(stored); }

Result<std::optional<std::vector<Tree::Item>>> ordered_fields(Key& hash) {
  if (member_count(hash) > hashes::ordered_fields_max) return std::nullopt;
  TRY(auto fields, hash.members.gather(0, member_count(hash)));
  std::ranges::sort(fields, {}, counting([](const Tree::Item& field) { return hashes::number_in(field.value); }));
  return fields;
}

Result<std::optional<Bytes>> field_of(Key& hash, BytesView name) {
  TRY(const auto field, HashField::find(hash, name));
  return std::optional<Bytes>(field.value());
}

}  // namespace asterism::keys
