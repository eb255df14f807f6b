// The commands of strings.
#include "services/keys/commands/table.h"
#include "services/keys/resp/number.h"

namespace asterism::keys::strings {

namespace {

Status check_length(uint64_t length) {
  if (length <= string_bytes_max) return {};
  return refuse("ERR string exceeds maximum allowed size (proto-max-bulk-len)");
}

Status answer_value(Call& call, Key& key) {
  if (!key.exists()) return call.answer_bulk(std::nullopt);
  if (const std::optional<BytesView> text = key.short_text()) return call.answer_bulk(text);
  if (call.caller.is_unlogged) TRY_STATUS(call.budget().expect_reply(key.length()));
  TRY(const Bytes value, key.read());
  return call.answer_bulk(value);
}

Status overwrite(Key& key, BytesView value, uint64_t expiry_ms = 0) {
  TRY_STATUS(key.assign(value));
  key.expiry_ms = expiry_ms;
  return key.save();
}

/// EX, PX, EXAT or PXAT with its number.
struct ExpiryOption {
  int64_t unit_ms = 0;  // 0: none was given
  bool is_relative = false;
  BytesView number{};

  /// Takes the option if it is next. Only the same one may be given again.
  Result<bool> take(Call& call) {
    for (const std::string_view word : {"ex", "px", "exat", "pxat"}) {
      if (!call.option(word)) continue;
      const ExpiryOption before = *this;
      unit_ms = word[0] == 'e' ? 1000 : 1;
      is_relative = !word.ends_with("at");
      if (before.unit_ms != 0 && (before.unit_ms != unit_ms || before.is_relative != is_relative))
        return syntax_error();
      TRY(number, call.value());
      return true;
    }
    return false;
  }

  /// 0 if none was given.
  Result<uint64_t> time_ms(const Call& call) const {
    if (unit_ms == 0) return 0;
    TRY(int64_t time, to_integer(number));
    const auto base = static_cast<int64_t>(is_relative ? call.keys.now_ms : 0);
    if (time <= 0 || __builtin_mul_overflow(time, unit_ms, &time) || __builtin_add_overflow(time, base, &time))
      return refuse("ERR invalid expire time in '{}' command", call.command.name);
    return static_cast<uint64_t>(time);
  }
};

Status get(Call& call) {
  TRY(Key && key, call.key(Type::string));
  return answer_value(call, key);
}

Status set(Call& call) {
  const BytesView name = call.next(), value = call.next();
  bool if_absent = false, if_present = false, answers_old = false, keeps_expiry = false;
  ExpiryOption expiry;
  while (call.left() > 0) {
    TRY(const bool is_expiry, expiry.take(call));
    if (is_expiry) continue;
    if (!call.flags({{"nx", if_absent}, {"xx", if_present}, {"get", answers_old}, {"keepttl", keeps_expiry}}))
      return syntax_error();
  }
  if ((if_absent && if_present) || (keeps_expiry && expiry.unit_ms != 0)) return syntax_error();
  TRY(const uint64_t expiry_ms, expiry.time_ms(call));
  TRY(Key && key, answers_old ? call.open(name, Type::string) : call.open(name));
  if (answers_old) TRY_STATUS(answer_value(call, key));
  if (key.exists() ? if_absent : if_present) return answers_old ? Status() : call.answer_bulk(std::nullopt);
  TRY_STATUS(overwrite(key, value, keeps_expiry ? key.expiry_ms : expiry_ms));
  return answers_old ? Status() : call.ok();
}

template <int64_t unit_ms>
Status setex(Call& call) {
  TRY(Key key, call.open(call.next()));
  TRY(const uint64_t expiry_ms, ExpiryOption{unit_ms, true, call.next()}.time_ms(call));
  TRY_STATUS(overwrite(key, call.next(), expiry_ms));
  return call.ok();
}

Status getset(Call& call) {
  TRY(Key key, call.key(Type::string));
  TRY_STATUS(answer_value(call, key));
  return overwrite(key, call.next());
}

Status getdel(Call& call) {
  TRY(Key key, call.key(Type::string));
  TRY_STATUS(answer_value(call, key));
  return key.remove();
}

Status getex(Call& call) {
  const BytesView name = call.next();
  const bool persists = call.option("persist");
  ExpiryOption expiry;
  if (!persists) TRY_STATUS(expiry.take(call));
  TRY_STATUS(call.end());
  TRY(Key key, call.open(name, Type::string));
  TRY_STATUS(answer_value(call, key));
  if (!key.exists() || (!persists && expiry.unit_ms == 0)) return {};
  TRY(const uint64_t expiry_ms, expiry.time_ms(call));
  return std::exchange(key.expiry_ms, expiry_ms) == expiry_ms ? Status() : key.save();
}

Status mget(Call& call) {
  call.reply.array(call.left());
  for (const BytesView name : call.rest()) {
    TRY(Key key, call.open(name));
    TRY_STATUS(key.type == Type::string ? answer_value(call, key) : call.answer_bulk(std::nullopt));
  }
  return {};
}

Status set_pairs(Call& call) {
  while (call.left() > 0) {
    TRY(Key key, call.open(call.next()));
    TRY_STATUS(overwrite(key, call.next()));
  }
  return {};
}

Status mset(Call& call) {
  if (call.left() % 2 != 0) return wrong_arity(call.command.name);
  TRY_STATUS(set_pairs(call));
  return call.ok();
}

Status msetnx(Call& call) {
  if (call.left() % 2 != 0) return wrong_arity(call.command.name);
  for (size_t i = 1; i < call.arguments.size(); i += 2) {
    TRY(const Key key, call.open(call.arguments[i]));
    if (key.exists()) return call.answer(0);
  }
  TRY_STATUS(set_pairs(call));
  return call.answer(1);
}

/// The text of a number, which is short.
Result<Bytes> number_text(Key& key) { return key.exists() ? key.read(0, Key::chunk_bytes) : Bytes("0"); }

template <int64_t sign>
Status increment(Call& call) {
  const BytesView name = call.next();
  TRY(const int64_t step, call.left() > 0 ? call.integer() : 1);
  if (sign < 0 && step == INT64_MIN) return refuse("ERR decrement would overflow");
  TRY(Key key, call.open(name, Type::string));
  TRY(const Bytes text, number_text(key));
  TRY(const int64_t before, to_integer(text));
  TRY(const int64_t after, checked_sum(before, sign * step));
  TRY_STATUS(overwrite(key, std::to_string(after), key.expiry_ms));
  return call.answer(after);
}

Status incrbyfloat(Call& call) {
  TRY(Key key, call.key(Type::string));
  TRY(const Bytes before, number_text(key));
  const BytesView step = call.next();
  if (!resp::parse_double(before) || !resp::parse_double(step)) return refuse("ERR value is not a valid float");
  const std::optional<std::string> after = resp::add_decimals(before, step);
  if (!after) return refuse("ERR increment would produce NaN or Infinity");
  TRY_STATUS(overwrite(key, *after, key.expiry_ms));
  return call.answer_bulk(*after);
}

Status write_at(Call& call, Key& key, uint64_t offset, BytesView bytes) {
  TRY_STATUS(check_length(offset + bytes.size()));
  TRY_STATUS(key.write(offset, bytes));
  TRY_STATUS(key.save());
  return call.answer_count(key.length());
}

Status append(Call& call) {
  TRY(Key key, call.key(Type::string));
  return write_at(call, key, key.length(), call.next());
}

Status setrange(Call& call) {
  const BytesView name = call.next();
  TRY(const int64_t offset, call.integer());
  if (offset < 0) return refuse("ERR offset is out of range");
  TRY(Key key, call.open(name, Type::string));
  const BytesView bytes = call.next();
  return bytes.empty() ? call.answer_count(key.length()) : write_at(call, key, static_cast<uint64_t>(offset), bytes);
}

Status getrange(Call& call) {
  const BytesView name = call.next();
  TRY(const int64_t first, call.integer());
  TRY(const int64_t last, call.integer());
  TRY(Key key, call.open(name, Type::string));
  const Ranks range = Ranks::within_string(first, last, key.length());
  TRY(const Bytes bytes, key.read(range.from, range.size()));
  return call.answer_bulk(bytes);
}

Status length(Call& call) {
  TRY(const Key key, call.key(Type::string));
  return call.answer_count(key.length());
}

}  // namespace

constexpr Command table[] = {
    {"get", 2, flag::reads, one_key, get},
    {"set", -3, flag::adds, one_key, set},
    {"setnx", 3, flag::adds, one_key, msetnx},
    {"setex", 4, flag::adds, one_key, setex<1000>},
    {"psetex", 4, flag::adds, one_key, setex<1>},
    {"getset", 3, flag::adds, one_key, getset},
    {"getdel", 2, flag::writes, one_key, getdel},
    {"getex", -2, flag::writes, one_key, getex},
    {"mget", -2, flag::reads, all_keys, mget},
    {"mset", -3, flag::adds, {1, -1, 2}, mset},
    {"msetnx", -3, flag::adds, {1, -1, 2}, msetnx},
    {"incr", 2, flag::adds, one_key, increment<1>},
    {"decr", 2, flag::adds, one_key, increment<-1>},
    {"incrby", 3, flag::adds, one_key, increment<1>},
    {"decrby", 3, flag::adds, one_key, increment<-1>},
    {"incrbyfloat", 3, flag::adds, one_key, incrbyfloat},
    {"append", 3, flag::adds, one_key, append},
    {"setrange", 4, flag::adds, one_key, setrange},
    {"getrange", 4, flag::reads, one_key, getrange},
    {"substr", 4, flag::reads, one_key, getrange},
    {"strlen", 2, flag::reads, one_key, length},
};

}  // namespace asterism::keys::strings

asterism::keys::Commands asterism::keys::string_commands() { return strings::table; }
