// The commands of hashes. A field's entry has its number in the order of insertion as a varint, and its value.
#include "services/keys/commands/hashes.h"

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

/// A field of a hash, which may be missing.
class Field {
 public:
  static Result<Field> find(Key& hash, BytesView name) {
    Field field(hash, member_key(name));
    TRY(field.stored_, hash.members.get(field.key_));
    return field;
  }

  std::optional<BytesView> value() const { return stored_ ? std::optional(value_in(*stored_)) : std::nullopt; }
  Status set(BytesView value) const {
    Bytes entry;
    ByteWriter(entry).varint(stored_ ? number_in(*stored_) : hash_.count++);
    TRY_STATUS(hash_.members.put(key_, entry.append(value)));
    return {};
  }

 private:
  Field(Key& hash, Bytes key) : hash_(hash), key_(std::move(key)) {}

  Key& hash_;
  Bytes key_;
  std::optional<Bytes> stored_;
};

Status hset(Call& call) {
  if (call.left() % 2 == 0) return wrong_arity(call.command.name);
  TRY(Key key, call.key(Type::hash));
  const uint64_t before = key.members.size();
  while (call.left() > 0) {
    TRY(const Field field, Field::find(key, call.next()));
    TRY_STATUS(field.set(call.next()));
  }
  TRY_STATUS(key.save());
  return call.command.name == "hmset" ? call.ok() : call.answer_count(key.members.size() - before);
}

Status hsetnx(Call& call) {
  TRY(Key key, call.key(Type::hash));
  TRY(const Field field, Field::find(key, call.next()));
  if (field.value()) return call.answer(0);
  TRY_STATUS(field.set(call.next()));
  TRY_STATUS(key.save());
  return call.answer(1);
}

Status hget(Call& call) {
  TRY(Key key, call.key(Type::hash));
  if (call.command.name == "hmget") call.reply.array(call.left());
  for (const BytesView name : call.rest()) {
    TRY(const Field field, Field::find(key, name));
    TRY_STATUS(call.answer_bulk(field.value()));
  }
  return {};
}

Status hexists(Call& call) {
  TRY(Key key, call.key(Type::hash));
  TRY(const Field field, Field::find(key, call.next()));
  return call.answer(field.value().has_value());
}

Status hstrlen(Call& call) {
  TRY(Key key, call.key(Type::hash));
  TRY(const Field field, Field::find(key, call.next()));
  return call.answer_count(field.value().value_or("").size());
}

Status hdel(Call& call) {
  TRY(Key key, call.key(Type::hash));
  const uint64_t before = key.members.size();
  for (const BytesView name : call.rest()) TRY_STATUS(key.members.remove(member_key(name)));
  const uint64_t removed = before - key.members.size();
  if (removed > 0) TRY_STATUS(key.save());
  return call.answer_count(removed);
}

template <bool with_names, bool with_values>
Status list(Call& call) {
  TRY(Key key, call.key(Type::hash));
  const uint64_t size = key.members.size();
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
  TRY(const Field field, Field::find(key, call.next()));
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
  TRY(const Field field, Field::find(key, call.next()));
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

BytesView value_of_field(BytesView stored) { return hashes::value_in(stored); }

Result<std::optional<std::vector<Tree::Item>>> ordered_fields(Key& hash) {
  if (hash.members.size() > hashes::ordered_fields_max) return std::nullopt;
  TRY(auto fields, hash.members.gather(0, hash.members.size()));
  std::ranges::sort(fields, {}, counting([](const Tree::Item& field) { return hashes::number_in(field.value); }));
  return fields;
}

Result<std::optional<Bytes>> field_of(Key& hash, BytesView name) {
  TRY(const auto field, hashes::Field::find(hash, name));
  return std::optional<Bytes>(field.value());
}

}  // namespace asterism::keys
