#include "services/keys/commands/call.h"

#include <cmath>

#include "engine/base/assert.h"
#include "engine/base/hash.h"
#include "services/keys/commands/grants.h"
#include "services/keys/commands/members.h"
#include "services/keys/commands/table.h"
#include "services/keys/commands/waiters.h"
#include "services/keys/resp/glob.h"
#include "services/keys/resp/number.h"
#include "services/keys/resp/request.h"

namespace asterism::keys {

BytesView ArgumentReader::next() {
  ASSERT(left() > 0);
  return arguments[next_++];
}

Result<BytesView> ArgumentReader::value() {
  if (left() == 0) return syntax_error();
  return next();
}

bool ArgumentReader::option(std::string_view word) {
  const bool is_given = left() > 0 && is_word(arguments[next_], word);
  next_ += is_given;
  return is_given;
}

bool ArgumentReader::flags(std::initializer_list<std::pair<std::string_view, bool&>> words) {
  for (const auto& [word, flag] : words)
    if (option(word)) return flag = true;
  return false;
}

Result<int64_t> ArgumentReader::integer() {
  TRY(const BytesView argument, value());
  return to_integer(argument);
}

Result<uint64_t> ArgumentReader::at_least(int64_t least, std::string_view error) {
  TRY(const BytesView argument, value());
  const std::optional<int64_t> number = resp::parse_integer(argument);
  if (!number || *number < least) return refuse("{}", error);
  return static_cast<uint64_t>(*number);
}

Result<double> ArgumentReader::real() {
  TRY(const BytesView argument, value());
  const std::optional<double> number = resp::parse_double(argument);
  if (!number) return refuse("ERR value is not a valid float");
  return *number;
}

Result<Arguments> ArgumentReader::counted_keys() {
  TRY(const uint64_t count, at_least(1, "ERR numkeys should be greater than 0"));
  if (count > left()) return syntax_error();
  return take(count);
}

Result<uint32_t> Call::database() {
  TRY(const int64_t number, integer());
  if (caller.is_sharded() && number != 0) return refuse("ERR another database than 0 is not allowed in cluster mode");
  if (number < 0 || number >= databases) return refuse("ERR DB index is out of range");
  return static_cast<uint32_t>(number);
}

Status Call::check_key(uint32_t database, BytesView name) {
  const bool writes = command.has(flag::writes);
  const Status on_all =
      writes && keys.check_readable(database) ? keys.check_writable(database) : keys.check_readable(database);
  if (on_all || caller.grants.empty()) return on_all;
  TRY_STATUS(budget().spend(caller.grants.size() / 32));
  if (grants_key(caller.grants, name, writes)) return {};
  return refuse("NOPERM this user has no permissions to access one of the keys used as arguments");
}

/// For keys that no argument names, such as those of SORT's patterns. The command may have changed others already.
Status Call::guard(BytesView name) {
  const Status allowed = check_key(caller.database, name);
  if (allowed || allowed.error().code != ErrorCode::invalid_argument) return allowed;
  return fail(ErrorCode::unauthorized,
              "this user has no permissions for a key that the command uses; nothing was changed");
}

uint64_t Call::random(uint64_t bound) { return xxh3(BytesView(), ++caller.seed) % bound; }

Result<bool> Call::matches(BytesView pattern, BytesView text) { return matches_within(budget(), pattern, text); }

Status Call::run_as(Arguments other) {
  const Command& inner = *find_command(other[0]);
  TRY_STATUS(inner.check_arity(other));
  TRY_STATUS(budget().spend(other.size()));
  Call call(inner, other, caller, keys, reply);
  return inner.run(call);
}

Result<bool> matches_within(Budget& budget, BytesView pattern, BytesView text) {
  // Behind a star each letter of the text may meet the rest of the pattern.
  const size_t star = pattern.find('*');
  const size_t repeated = star == BytesView::npos ? 0 : pattern.size() - star;
  TRY_STATUS(budget.spend(1 + (pattern.size() + repeated * text.size()) / 256));
  return resp::matches(pattern, text);
}

Result<std::optional<Key>> Call::first_filled(Arguments names, Type type, BytesView line) {
  for (const BytesView name : names) {
    TRY(Key key, open(name));
    if (key.type != type) {
      if (key.exists() && !caller.is_retry) return wrong_type();
      continue;
    }
    TRY(const bool has_turn, waiters::has_turn(*this, name, line, member_count(key)));
    if (has_turn) return std::optional(std::move(key));
  }
  return std::nullopt;
}

void Call::block(Block block) {
  if (caller.may_block && command.has(flag::blocks)) caller.block = std::move(block);
}

Status Call::forward() {
  constexpr size_t forwarded_bytes_max = 512 << 10;
  caller.forwarded_bytes += caller.forwards.emplace_back(resp::pack(arguments)).size() + sizeof(uint32_t);
  if (caller.forwarded_bytes <= forwarded_bytes_max) return {};
  return fail(ErrorCode::too_large,
              "in cluster mode a script or transaction publishes at most {} bytes; nothing was changed",
              forwarded_bytes_max);
}

Status Call::ok() {
  reply.ok();
  return {};
}

Status Call::answer(int64_t number) {
  reply.integer(number);
  return {};
}

Status Call::answer_bulk(std::optional<BytesView> bytes) {
  bytes ? reply.bulk(*bytes) : reply.null();
  return {};
}

Ranks Ranks::between(int64_t first, int64_t last, uint64_t size) {
  const auto count = static_cast<int64_t>(size);
  first = first < 0 ? std::max<int64_t>(first + count, 0) : first;
  last = last < 0 ? last + count : std::min(last, count - 1);
  if (first > last) return {};
  return {static_cast<uint64_t>(first), static_cast<uint64_t>(last) + 1};
}

Ranks Ranks::within_string(int64_t first, int64_t last, uint64_t size) {
  if (first < 0 && last < first) return {};
  return between(first, std::max(last, -static_cast<int64_t>(size)), size);
}

Result<int64_t> to_integer(BytesView argument) {
  const std::optional<int64_t> number = resp::parse_integer(argument);
  if (!number) return refuse("ERR value is not an integer or out of range");
  return *number;
}

Result<uint64_t> to_timeout_ms(BytesView argument) {
  const std::optional<double> seconds = resp::parse_double(argument);
  if (!seconds) return refuse("ERR timeout is not a float or out of range");
  if (*seconds < 0) return refuse("ERR timeout is negative");
  if (*seconds > 9e15) return refuse("ERR timeout is out of range");
  return static_cast<uint64_t>(std::ceil(*seconds * 1000));
}

Result<int64_t> checked_sum(int64_t first, int64_t second) {
  int64_t sum = 0;
  if (__builtin_add_overflow(first, second, &sum)) return refuse("ERR increment or decrement would overflow");
  return sum;
}

}  // namespace asterism::keys
