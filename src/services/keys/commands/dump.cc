// DUMP and RESTORE, whose payloads are those of Redis.
#include "engine/base/large_bytes.h"
#include "services/keys/commands/rdb_value.h"
#include "services/keys/commands/table.h"
#include "services/keys/rdb/rdb_output.h"
#include "services/keys/rdb/rdb_reader.h"

namespace asterism::keys::dumps {

namespace {

/// Of one string of a payload, when it is decompressed.
constexpr uint64_t restored_string_bytes_max = 32 << 20;
constexpr uint64_t pages_of_a_slice = slice_bytes / Tree::page_bytes_max;
constexpr size_t joined_arguments_max = 1000, joined_bytes_max = 1 << 20;

Status dump(Call& call) {
  TRY(Key key, call.open(call.next()));
  TRY_STATUS(call.keys.remove_expired_fields(key));
  if (!key.exists()) return call.answer_bulk(std::nullopt);
  const uint16_t version = rdb_version_of(key);
  Bytes payload(1, static_cast<char>(rdb_type_of(key)));
  uint64_t written = 0;
  const uint64_t bytes_max = call.budget().reply_limit();
  // Growing by steps would copy so much at once that it holds the loop. Untouched room takes no memory.
  if (key.length() > slice_bytes || key.members.pages_made() > pages_of_a_slice) payload.reserve(bytes_max);
  TRY(const bool is_whole, write_rdb_value(std::move(key), written, bytes_max, payload));
  if (!is_whole) return call.budget().expect_reply(UINT64_MAX);
  TRY_STATUS(call.budget().spend_on_bytes(payload.size()));
  rdb::seal_payload(payload, version);
  return call.answer_bulk(payload);
}

/// Runs the commands that rebuild a value, each with many members.
class Rebuilder {
 public:
  Rebuilder(Call& call, BytesView name)
      : call_(call.command, call.arguments, call.caller, call.keys, reply_), name_(name) {}

  Status add(rdb::Step step) {
    const bool joins = step_ && step_->takes_members_of(step) && step_->arguments.size() < joined_arguments_max &&
                       joined_bytes_ < joined_bytes_max;
    if (!joins) TRY_STATUS(run_step());
    has_expiring_field |= step.command == "HSETEX";
    for (const Bytes& argument : step.arguments) joined_bytes_ += argument.size();
    if (joins)
      std::ranges::move(step.arguments, std::back_inserter(step_->arguments));
    else
      step_ = std::move(step);
    return {};
  }

  Status run_step() {
    if (!step_) return {};
    const rdb::Step step = *std::exchange(step_, std::nullopt);
    std::vector<BytesView> arguments{step.command};
    if (!step.subcommand.empty()) arguments.push_back(step.subcommand);
    arguments.push_back(name_);
    arguments.insert(arguments.end(), step.arguments.begin(), step.arguments.end());
    TRY_STATUS(call_.budget().spend_on_bytes(std::exchange(joined_bytes_, 0)));
    replies_.clear();
    return call_.run_as(arguments);
  }

  bool has_expiring_field = false;

 private:
  Bytes replies_;
  resp::Reply reply_{replies_, resp::Protocol::resp2};
  Call call_;
  const BytesView name_;
  std::optional<rdb::Step> step_;
  size_t joined_bytes_ = 0;
};

/// The key must not exist, and does not afterwards if all its fields have expired. Every error undoes the command.
Result<Key> rebuild(Call& call, BytesView name, BytesView value) {
  Rebuilder rebuilder(call, name);
  Status built = rdb::read_value(value, restored_string_bytes_max, std::bind_front(&Rebuilder::add, &rebuilder));
  if (built) built = rebuilder.run_step();
  const ErrorCode code = built ? ErrorCode::corrupt : built.error().code;
  if (code != ErrorCode::corrupt && code != ErrorCode::invalid_argument && code != ErrorCode::unsupported)
    return fail(built.error());
  TRY(Key key, call.open(name));
  if (!built || (!key.exists() && !rebuilder.has_expiring_field))
    return fail(ErrorCode::unsupported, "Bad data format");
  return key;
}

struct RestoreOptions {
  bool replaces = false, is_absolute = false;

  /// A restored key counts as just used, whatever IDLETIME and FREQ say.
  static Result<RestoreOptions> take(Call& call) {
    RestoreOptions options;
    while (call.left() > 0) {
      if (call.flags({{"replace", options.replaces}, {"absttl", options.is_absolute}})) continue;
      const bool is_idle_time = call.option("idletime");
      if (!is_idle_time && !call.option("freq")) return syntax_error();
      TRY(const int64_t number, call.integer());
      if (is_idle_time && number < 0) return refuse("ERR Invalid IDLETIME value, must be >= 0");
      if (!is_idle_time && (number < 0 || number > 255))
        return refuse("ERR Invalid FREQ value, must be >= 0 and <= 255");
    }
    return options;
  }
};

Status restore(Call& call) {
  const BytesView name = call.next(), time = call.next(), payload = call.next();
  TRY(const RestoreOptions options, RestoreOptions::take(call));
  TRY(Key old, call.open(name));
  if (old.exists() && !options.replaces) return refuse("BUSYKEY Target key name already exists.");
  TRY(const int64_t time_ms, to_integer(time));
  if (time_ms < 0) return refuse("ERR Invalid TTL value, must be >= 0");
  const auto now_ms = static_cast<int64_t>(call.keys.now_ms);
  TRY(const int64_t expiry_ms, time_ms == 0 || options.is_absolute ? time_ms : checked_sum(time_ms, now_ms));
  TRY_STATUS(call.budget().spend_on_bytes(payload.size()));
  const std::optional<BytesView> value = rdb::open_payload(payload);
  if (!value) return refuse("ERR DUMP payload version or checksum are wrong");

  const size_t changes = call.keys.changes.size();
  TRY_STATUS(old.remove());
  if (expiry_ms != 0 && std::cmp_less_equal(expiry_ms, call.keys.expiry_clock_ms())) return call.ok();
  TRY(Key key, rebuild(call, name, *value));
  if (!key.exists()) return call.ok();
  call.keys.changes.resize(changes);  // the steps are one change
  key.expiry_ms = static_cast<uint64_t>(expiry_ms);
  TRY_STATUS(key.save());
  return call.ok();
}

}  // namespace

constexpr Command table[] = {
    {"dump", 2, flag::reads | flag::added, one_key, dump},
    {"restore", -4, flag::adds | flag::added, one_key, restore},
    // MIGRATE of a Redis Cluster sends it.
    {"restore-asking", -4, flag::adds | flag::added, one_key, restore},
};

}  // namespace asterism::keys::dumps

asterism::keys::Commands asterism::keys::dump_commands() { return dumps::table; }
