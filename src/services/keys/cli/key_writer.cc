#include "services/keys/cli/key_writer.h"

#include <boost/json.hpp>

#include "front/command/output.h"
#include "front/command/run_task.h"
#include "services/keys/limits.h"
#include "services/keys/resp/number.h"
#include "services/keys/resp/slot.h"

namespace asterism {

namespace {

constexpr size_t step_cost_wanted = 64 << 10, key_bytes_shown = 200;
constexpr const char* draft_lifetime_s = "86400";

/// Runs a command that no request can hold. KEYS[2] has its words one after another, and ARGV their sizes.
constexpr const char* gathered_command_script = R"(
local words, at = {}, 0
for i, size in ipairs(ARGV) do
  words[i] = size == '0' and '' or redis.call('GETRANGE', KEYS[2], at, at + size - 1)
  at = at + size
end
redis.call('DEL', KEYS[2])
return redis.call(unpack(words)))";
/// Lua's unpack() takes somewhat less than 8,000.
constexpr size_t gathered_words_max = 7000;

std::vector<uint32_t> find_tags_of_slots() {
  std::vector<uint32_t> tags(keys::resp::slots);
  for (uint32_t tag = 1, missing = keys::resp::slots; missing > 0; ++tag) {
    uint32_t& known = tags[keys::resp::slot_of(std::to_string(tag))];
    if (known == 0) --missing;
    known = tag;
  }
  return tags;
}

/// Of a set or a sorted set, or the name of a field.
bool has_long_member(const KeysCommand& command) {
  const bool is_of_hash = command[0].starts_with("HSET");
  if (!is_of_hash && command[0] != "SADD" && command[0] != "ZADD") return false;
  return command[command.size() - (is_of_hash ? 2 : 1)].size() > keys::request_bytes_max;
}

std::unexpected<Error> lost_draft() {
  return fail(ErrorCode::invalid_argument,
              "the target has evicted or deleted a key while it was written: raise its maxmemory, or set "
              "maxmemory-policy noeviction");
}

}  // namespace

KeyWriter::KeyWriter(RealCore& core, KeysTarget& client, Options options)
    : core_(core), client_(client), options_(std::move(options)), tag_of_slot_(find_tags_of_slots()) {}

bool KeyWriter::is_wanted(const rdb::Key& key) const {
  return options_.only_database.value_or(key.database) == key.database;
}

Bytes KeyWriter::draft_name_for(BytesView name) {
  return open_drafts_.emplace_back(
      fmt::format("asterism-import:{{{}}}:{}:{}", tag_of_slot_[keys::resp::slot_of(name)], options_.token, ++drafts_));
}

Status KeyWriter::skip_key(const rdb::Key& key, const std::string& reason) {
  return next_item() && is_wanted(key) ? leave_out(key, reason) : Status();
}

Status KeyWriter::add_library(BytesView code) {
  if (!next_item()) return {};
  KeysCommand load{"FUNCTION", "LOAD", Bytes(code)};
  if (options_.replaces) load.insert(load.begin() + 2, "REPLACE");
  const std::string what = "the library " + printable(code.substr(0, std::min(code.find('\n'), key_bytes_shown)));
  if (KeysClient::cost_of(load) > KeysClient::cost_max) return leave_out(what + ": load it with a Redis client");
  if (options_.only_checks) return {};
  TRY(const boost::json::array replies, await_replies(client_.run({std::move(load)})));
  const std::optional<std::string> error = error_of_reply(replies[0]);
  // One that exists is kept, as a key is.
  return !error || error->starts_with("ERR Library '") ? Status() : leave_out(what + ": " + *error);
}

Status KeyWriter::skip_other(const std::string& what) { return next_item() ? leave_out(what) : Status(); }

Status KeyWriter::leave_out(const rdb::Key& key, const std::string& reason) {
  return leave_out(fmt::format("the key {} of database {}: {}", printable(key.name.substr(0, key_bytes_shown)),
                               key.database, reason));
}

Status KeyWriter::leave_out(const std::string& what) {
  ++counts_.left_out;
  options_.report(what);
  return {};
}

Status KeyWriter::begin(const rdb::Key& key) {
  if (!next_item() || !is_wanted(key)) return {};
  if (!options_.keeps_expired && key.expires_ms && *key.expires_ms <= core_.clock().wall_now().us / 1000) {
    ++counts_.expired;
    return {};
  }
  if (client_.is_cluster && key.database != 0 && !options_.only_database)
    return leave_out(key, "the cluster's keyspace has one database; choose the source's with --db");
  if (!client_.is_cluster && key.database >= keys::databases)
    return leave_out(key, fmt::format("databases are 0 to {}", keys::databases - 1));
  if (key.name.size() > keys::key_bytes_max)
    return leave_out(key, "its name is longer than " + size_text(keys::key_bytes_max));
  if (!client_.is_cluster && key.database != client_.database) {
    TRY_STATUS(flush());
    client_.database = key.database;
  }
  key_ = key;
  draft_.clear();
  has_expiring_field_ = false;
  steps_ = 0;
  return {};
}

Status KeyWriter::add(rdb::Step step) {
  if (step.command == "HSETEX") {
    has_expiring_field_ = true;
    // An expired field would not create the draft, which would then get no lifetime.
    const bool has_expired = keys::resp::parse_integer(step.arguments[1]) <= core_.clock().wall_now().us / 1000;
    if (has_expired && !options_.keeps_expired) return {};
  }
  const size_t cost = KeysClient::cost_of(step.arguments);
  const bool joins = step_ && step_->takes_members_of(step) && step_cost_ + cost <= step_cost_wanted;
  if (!joins) TRY_STATUS(queue_step());
  if (!key_) return {};
  if (joins) {
    std::ranges::move(step.arguments, std::back_inserter(step_->arguments));
    step_cost_ += cost;
  } else {
    step_ = std::move(step);
    step_cost_ = cost;
  }
  return {};
}

Status KeyWriter::end() {
  const bool is_short_string = step_ && step_->command == "APPEND" && draft_.empty();
  if (!is_short_string) TRY_STATUS(queue_step());
  const std::optional<rdb::Key> key = std::exchange(key_, std::nullopt);
  if (!key) return {};
  const std::string expiry = std::to_string(key->expires_ms.value_or(0));
  if (is_short_string) {
    KeysCommand set{"SET", key->name, std::move(step_->arguments[0])};
    step_.reset();
    if (key->expires_ms) set.insert(set.end(), {"PXAT", expiry});
    if (!options_.replaces) set.push_back("NX");
    return finish({.key = *key, .commands = {std::move(set)}});
  }
  if (steps_ > 1 && !may_lose_draft_) TRY_STATUS(queue({"PTTL", draft_}));
  // A collection without members is no key, in Redis too.
  if (draft_.empty()) {
    counts_.expired += has_expiring_field_;
    return {};
  }
  return finish(
      {.key = *key,
       .draft = draft_,
       .has_expiring_field = has_expiring_field_,
       .commands = {key->expires_ms ? KeysCommand{"PEXPIREAT", draft_, expiry} : KeysCommand{"PERSIST", draft_},
                    {options_.replaces ? "RENAME" : "RENAMENX", draft_, key->name}}});
}

Status KeyWriter::queue_step() {
  if (!step_) return {};
  rdb::Step step = *std::exchange(step_, std::nullopt);
  const bool is_first = ++steps_ == 1;
  if (is_first) draft_ = draft_name_for(key_->name);
  if (is_first) may_lose_draft_ = step.command == "HSETEX";
  KeysCommand command{Bytes(step.command)};
  if (!step.subcommand.empty()) command.emplace_back(step.subcommand);
  command.push_back(draft_);
  std::ranges::move(step.arguments, std::back_inserter(command));

  if (KeysClient::cost_of(command) <= KeysClient::cost_max) {
    TRY_STATUS(queue(std::move(command)));
  } else {
    size_t bytes = 0;
    for (const Bytes& word : command) bytes += word.size();
    if (bytes + command.size() * varint_bytes_max > keys::large_bytes_max)
      return abandon_key("one of its values is larger than " + size_text(keys::large_bytes_max));
    if (has_long_member(command))
      return abandon_key("one of its members is larger than " + size_text(keys::request_bytes_max));
    if (command.size() > gathered_words_max) return abandon_key("one of its entries has too many fields");
    TRY_STATUS(bytes > keys::request_bytes_max ? send_large(std::move(command)) : queue_through_script(command));
  }
  return is_first ? queue({"EXPIRE", draft_, draft_lifetime_s}) : Status();
}

Status KeyWriter::queue_through_script(const KeysCommand& command) {
  const Bytes gathered = draft_name_for(key_->name);
  KeysCommand eval{"EVAL", gathered_command_script, "2", draft_, gathered};
  TRY_STATUS(queue({"SET", gathered, "", "EX", draft_lifetime_s}));
  for (const Bytes& word : command) {
    eval.push_back(std::to_string(word.size()));
    for (size_t at = 0; at < word.size(); at += rdb::Input::piece_bytes_max)
      TRY_STATUS(queue({"APPEND", gathered, word.substr(at, rdb::Input::piece_bytes_max)}));
  }
  return queue(std::move(eval));
}

Status KeyWriter::send_large(KeysCommand command) {
  TRY_STATUS(flush());
  if (!options_.only_checks) TRY_STATUS(await_replies(client_.add_large(std::move(command))));
  return {};
}

Status KeyWriter::abandon_key(const std::string& reason) {
  TRY_STATUS(queue({"DEL", draft_}));
  return leave_out(*std::exchange(key_, std::nullopt), reason);
}

Status KeyWriter::make_room(size_t cost) {
  if (cost_ + cost > KeysClient::cost_max) TRY_STATUS(flush());
  cost_ += cost;
  return {};
}

Status KeyWriter::queue(KeysCommand command) {
  TRY_STATUS(make_room(KeysClient::cost_of(command)));
  building_.push_back(std::move(command));
  return {};
}

Status KeyWriter::finish(Finished finished) {
  size_t cost = 0;
  for (const KeysCommand& command : finished.commands) cost += KeysClient::cost_of(command);
  TRY_STATUS(make_room(cost));
  finished_.push_back(std::move(finished));
  return {};
}

Status KeyWriter::flush() {
  cost_ = 0;
  if (options_.only_checks) {
    building_.clear();
    finished_.clear();
  }
  TRY_STATUS(send_building());
  TRY_STATUS(send_finished());
  // send_finished() has queued the deletion of the drafts that were not needed.
  TRY_STATUS(send_building());
  // The present item is not complete yet. Its drafts are `draft_`, and the latest if a large member is being gathered.
  if (items_ > settled_items_) settled_items_ = items_ - 1;
  settled_counts_ = counts_;
  if (open_drafts_.size() > 2) open_drafts_ = {draft_, open_drafts_.back()};
  return {};
}

Status KeyWriter::rewind(bool is_same_source) {
  if (!is_same_source) {
    settled_items_ = 0;
    settled_counts_ = {};
  }
  has_lost_node_ = false;
  items_ = 0;
  counts_ = settled_counts_;
  key_.reset();
  step_.reset();
  finished_.clear();
  building_.clear();
  cost_ = 0;
  // Commands such as RPUSH cannot be repeated, so their keys are built again under new draft names.
  for (const Bytes& draft : std::exchange(open_drafts_, {}))
    if (!draft.empty()) building_.push_back({"DEL", draft});
  return send_building();
}

Result<boost::json::array> KeyWriter::await_replies(Task<Result<boost::json::array>> call) {
  Result<boost::json::array> replies = *run_task(core_, std::move(call));
  has_lost_node_ = !replies && replies.error().code != ErrorCode::invalid_argument;
  return replies;
}

Status KeyWriter::send_building() {
  if (building_.empty()) return {};
  TRY(const boost::json::array replies, await_replies(client_.run_all(std::exchange(building_, {}))));
  // Only PTTL answers -1: a later piece has created the draft anew, without the lifetime that the first gave it.
  if (std::ranges::count(replies, boost::json::value(-1)) > 0) {
    for (const Bytes& draft : std::exchange(open_drafts_, {})) building_.push_back({"DEL", draft});
    TRY_STATUS(send_building());
    return lost_draft();
  }
  // Of these commands only XCLAIM answers with an array, which is empty if the stream lacks the entry.
  counts_.dropped_pending +=
      static_cast<uint64_t>(std::ranges::count(replies, boost::json::value(boost::json::array())));
  return {};
}

Status KeyWriter::send_finished() {
  if (finished_.empty()) return {};
  std::vector<KeysCommand> commands;
  for (Finished& key : finished_) std::ranges::move(key.commands, std::back_inserter(commands));
  TRY(const boost::json::array replies, await_replies(client_.run(std::move(commands))));
  size_t answered = 0;
  for (const Finished& each : std::exchange(finished_, {})) {
    const boost::json::value& first = replies[answered];
    answered += each.commands.size();
    const boost::json::value& last = replies[answered - 1];
    const std::optional<std::string> error = error_of_reply(first) ? error_of_reply(first) : error_of_reply(last);
    if ((first == 1 || each.has_expiring_field) && error == "ERR no such key") {
      // The time of the key or of all its fields has come since it was read, which has deleted the draft.
      ++counts_.expired;
    } else if (error == "ERR no such key") {
      return lost_draft();
    } else if (error) {
      return fail(ErrorCode::invalid_argument, "{}", *error);
    } else if (last.is_null() || last == 0) {
      ++counts_.existing;
      if (!each.draft.empty()) building_.push_back({"DEL", each.draft});
    } else {
      ++counts_.imported;
      if (options_.expected != nullptr && !each.has_expiring_field)
        TRY_STATUS(options_.expected->expect(each.key.name, each.key.expires_ms));
    }
  }
  return {};
}

}  // namespace asterism
