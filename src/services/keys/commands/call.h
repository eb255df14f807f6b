// One command while it runs: its arguments, its reply, and the keys. Pure.
#pragma once

#include "engine/cluster/feature_level.h"
#include "services/keys/commands/command.h"
#include "services/keys/resp/reply.h"
#include "services/keys/resp/slot.h"
#include "services/keys/store/keyspace.h"

namespace asterism::keys {

/// What a blocking command waits for. It has written the reply for its timeout, and is run again after a change.
struct Block {
  std::vector<Bytes> keys{};
  uint64_t timeout_ms = 0;  // 0: none
  /// Clients with equal keys and lines are served in turn. None: serving one takes nothing from the others.
  std::optional<Bytes> line = Bytes();
  /// Packed, where the next run needs other arguments.
  Bytes retry{};
};

/// What the commands of one client share.
struct Caller {
  uint32_t database = 0;
  /// Of the random choices, which are equal on all replicas.
  uint64_t seed = 0;
  /// The slots of the group, if it is one of the cluster's.
  uint32_t first_slot = 0, end_slot = 0;
  bool lacks_disk = false;
  /// Not within a transaction or a script.
  bool may_block = false;
  bool is_in_script = false;
  /// The running script may add keys above maxmemory: it was admitted by its flags, or has written already.
  bool may_exceed_maxmemory = false;
  /// The client takes all slots for one server's.
  bool is_proxied = false;
  /// The command has blocked before.
  bool is_retry = false;
  /// Of the entry; see replay.h.
  FeatureLevel level = newest_feature_level;
  /// Not all replicas run the command, so its reply may tell what only this one knows.
  bool is_unlogged = false;
  /// See waiters.h. The ticket is 0 until the command has blocked.
  bool waits_in_line = false, overtakes = false;
  uint64_t ticket = 0;
  /// See grants.h. They count where Keyspace denies a database or the channels.
  BytesView grants{};

  // Set by commands.

  std::optional<Block> block{};
  /// The ticket of the client for whom the command has left an element.
  uint64_t ahead = 0;
  /// Packed commands for the group that has the channels.
  std::vector<Bytes> forwards{};
  size_t forwarded_bytes = 0;
  /// For the audit log of the client's node: act_of() an audited command, and behind a line feed its error, if any.
  std::vector<Bytes> acts{};

  bool is_sharded() const { return end_slot != 0; }
};

/// The arguments of a command behind its name, one after another. Errors are error replies.
class ArgumentReader {
 public:
  explicit ArgumentReader(Arguments given) : arguments(given) {}

  size_t left() const { return arguments.size() - next_; }
  /// There must be one, as the arity or left() says.
  BytesView next();
  Result<BytesView> value();
  Arguments rest() { return arguments.subspan(std::exchange(next_, arguments.size())); }
  Arguments take(size_t count) { return arguments.subspan(std::exchange(next_, next_ + count), count); }
  /// Takes the next argument if it is this word, which is in lower case.
  bool option(std::string_view word);
  /// Takes the next argument if it is one of these words, and sets its flag.
  bool flags(std::initializer_list<std::pair<std::string_view, bool&>> words);
  Result<int64_t> integer();
  /// `error` is the whole text for any other argument.
  Result<uint64_t> at_least(int64_t least, std::string_view error);
  /// The COUNT of a pop.
  Result<uint64_t> count() { return at_least(0, "ERR value is out of range, must be positive"); }
  Result<double> real();
  /// `numkeys` and so many keys.
  Result<Arguments> counted_keys();
  /// A syntax error unless all were taken.
  Status end() const { return left() == 0 ? Status() : syntax_error(); }

  const Arguments arguments;

 private:
  size_t next_ = 1;
};

class Call : public ArgumentReader {
 public:
  Call(const Command& of, Arguments given, Caller& by, Keyspace& on, resp::Reply& out)
      : ArgumentReader(given), command(of), caller(by), keys(on), reply(out) {}

  /// Takes the number of one.
  Result<uint32_t> database();
  /// Whether the caller may use the key as this command does. Errors: invalid_argument (NOPERM).
  Status check_key(uint32_t database, BytesView name);
  Result<Key> open(BytesView name) {
    if (!caller.grants.empty()) TRY_STATUS(guard(name));
    return keys.open(caller.database, name);
  }
  Result<Key> open(BytesView name, Type type) {
    if (!caller.grants.empty()) TRY_STATUS(guard(name));
    return keys.open(caller.database, name, type);
  }
  /// Opens the key that the next argument names.
  Result<Key> key(Type type) { return open(next(), type); }
  Budget& budget() { return keys.draft.budget; }
  /// Below `bound`, which is not 0.
  uint64_t random(uint64_t bound);
  Result<bool> matches(BytesView pattern, BytesView text);
  /// Runs another command on the same keys, with its reply and its errors.
  Status run_as(Arguments other);

  /// The first of these keys that has a member for this client. A key of another type is an error, except for a client
  /// that is blocked. `line`: that of Block.
  Result<std::optional<Key>> first_filled(Arguments names, Type type, BytesView line = {});
  /// Makes the client wait, where it may.
  void block(Block block);
  /// Has the client's node run this command in the group of the channels, after the commit.
  Status forward();

  // They write the reply and succeed.

  Status ok();
  Status answer(int64_t number);
  Status answer_count(uint64_t number) { return answer(static_cast<int64_t>(number)); }
  Status answer_bulk(std::optional<BytesView> bytes);

  const Command& command;
  Caller& caller;
  Keyspace& keys;
  resp::Reply& reply;

 private:
  Status guard(BytesView name);
};

/// Ranks in [from, to).
struct Ranks {
  uint64_t from = 0, to = 0;

  uint64_t size() const { return to - from; }
  /// At most so many.
  Ranks first(uint64_t count) const { return {from, from + std::min(count, size())}; }
  Ranks last(uint64_t count) const { return {to - std::min(count, size()), to}; }
  /// From a first and a last index, which count from the end if they are negative.
  static Ranks between(int64_t first, int64_t last, uint64_t size);
  /// The same for GETRANGE and bits, where a last index before the beginning means the first byte.
  static Ranks within_string(int64_t first, int64_t last, uint64_t size);
};

/// Charges the budget for the pattern.
Result<bool> matches_within(Budget& budget, BytesView pattern, BytesView text);
Result<int64_t> to_integer(BytesView argument);
/// Seconds, with decimals.
Result<uint64_t> to_timeout_ms(BytesView argument);
Result<int64_t> checked_sum(int64_t first, int64_t second);
inline Block block_on(Arguments names, uint64_t timeout_ms) {
  return {.keys = {names.begin(), names.end()}, .timeout_ms = timeout_ms};
}

}  // namespace asterism::keys
