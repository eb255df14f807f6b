#include "services/keys/commands/calls.h"

#include "engine/base/work.h"
#include "services/keys/commands/replay.h"
#include "services/keys/commands/table.h"
#include "services/keys/commands/waiters.h"
#include "services/keys/resp/request.h"
#include "services/keys/resp/slot.h"

namespace asterism::keys {

namespace {

constexpr uint32_t slots_of_a_root = resp::slots / root_groups, slots_of_a_place = resp::slots / slot_groups_max;
/// Behind these, the remaining commands come in another entry, so that other clients get their turn.
constexpr uint64_t outcome_bytes_wanted = 512 << 10, outcome_work_wanted = work_max / 100;
constexpr size_t blocked_keys_max = 1000, blocked_request_bytes_max = 256 << 10;

/// Of the 16 places of a root. The first split is decided by a place's lowest bit, and by a slot's highest.
uint32_t with_bits_reversed(uint32_t four) { return (four & 1) << 3 | (four & 2) << 1 | (four & 4) >> 1 | four >> 3; }

class CallsRun {
 public:
  CallsRun(const Stage& stage, const Calls& calls, Outcome& outcome)
      : stage_(stage),
        calls_(calls),
        caller_{.database = calls.database,
                .seed = calls.seed,
                .lacks_disk = calls.lacks_disk,
                .may_block = !calls.is_transaction,
                .is_proxied = calls.is_proxied && replay::knows_proxied_clients(stage.level),
                .is_retry = calls.is_retry,
                .level = stage.level,
                .is_unlogged = stage.mode != Stage::Mode::write,
                .waits_in_line = calls.waits_in_line && replay::has_lines(stage.level),
                .overtakes = calls.overtakes,
                .ticket = calls.ticket,
                .grants = replay::has_grants(stage.level) ? BytesView(calls.grants) : BytesView()},
        outcome_(outcome),
        reply_(outcome.replies, calls.is_resp3 ? resp::Protocol::resp3 : resp::Protocol::resp2) {
    const SlotRange slots = SlotRange::of(stage.group, stage.head);
    caller_.first_slot = slots.first;
    caller_.end_slot = slots.end;
  }

  void run() {
    if (!calls_.to_watch.empty()) {
      step([this](Keyspace& keys) { return watch(keys); });
    } else if (calls_.is_transaction) {
      step([this](Keyspace& keys) { return run_transaction(keys); });
    } else {
      for (const BytesView request : calls_.requests)
        if (!step([&](Keyspace& keys) { return run_request(keys, request); })) break;
    }
    if (work_ >= outcome_work_wanted && stage_.on_costly) stage_.on_costly();
    outcome_.database = caller_.database;
    outcome_.version = stage_.head.version;
    outcome_.forwards = std::move(caller_.forwards);
    outcome_.acts = std::move(caller_.acts);
  }

 private:
  /// Runs what takes effect together and has one reply. Says whether more may follow.
  bool step(const auto& run) {
    Bytes& replies = reply_.buffer();
    const size_t start = replies.size(), forwards = caller_.forwards.size(), acts = caller_.acts.size();
    const uint32_t database = caller_.database;
    Keyspace keys(stage_.map, stage_.head, stage_.now_ms, {~calls_.unreadable, ~calls_.unwritable});
    const Settings& settings = stage_.head.settings;
    if (settings.evicts_by_recency() || settings.evicts_by_frequency()) keys.uses = stage_.uses;
    keys.draft.budget.is_large = stage_.room == Stage::Room::large;
    Status done = run(keys);
    const bool has_changes = done && keys.draft.has_changes();
    const bool is_wanted = keys.draft.budget.report_work();
    if (!done || stage_.mode != Stage::Mode::write) keys.draft.drop_changes();
    const bool needs_room = !done && keys.draft.budget.lacks_room && stage_.room == Stage::Room::on_request;
    if (needs_room || (has_changes && stage_.mode == Stage::Mode::read)) {
      replies.resize(start);
      caller_.database = database;
      outcome_.needs_log = true;
      outcome_.needs_room = needs_room && outcome_.answered == 0;
      return false;
    }
    if (done && stage_.mode == Stage::Mode::write) done = stage_.commit(keys);
    if (done && stage_.mode == Stage::Mode::write) note_subjects(keys);
    if (!done) {
      replies.resize(start);
      reply_.error((done.error().code == ErrorCode::no_space ? "OOM " : "ERR ") + done.error().message);
      caller_.database = database;
      caller_.forwards.resize(forwards);
      caller_.acts.resize(acts);
      caller_.block.reset();
      caller_.ticket = calls_.ticket;
    }
    if (caller_.block) {
      note_block(start);
      return false;
    }
    ++outcome_.answered;
    if (stage_.counts != nullptr) {
      stage_.counts->hits += keys.counts.hits;
      stage_.counts->misses += keys.counts.misses;
    }
    outcome_.failed += replies[start] == '-';
    work_ += keys.draft.budget.work();
    if (replay::ends_costly_entries(stage_.level))
      work_ += (script_instructions_max - keys.draft.budget.instructions) / instructions_per_work;
    return is_wanted && replies.size() < outcome_bytes_wanted && work_ < outcome_work_wanted;
  }

  Status run_request(Keyspace& keys, BytesView request) {
    resp::unpack(request, arguments_);
    if (arguments_.size() == 2 && arguments_[0].empty()) {
      reply_.buffer() += arguments_[1];
      return {};
    }
    const Command* command = arguments_.empty() ? nullptr : replay::find_command(arguments_[0], stage_.level);
    if (command == nullptr) return fail(ErrorCode::unsupported, "a replica does not know this command");
    name_operation(command->name);
    caller_.ahead = 0;
    TRY_STATUS(execute(*command, arguments_, caller_, keys, reply_));
    if (caller_.block && (caller_.block->keys.size() > blocked_keys_max || request.size() > blocked_request_bytes_max))
      return fail(ErrorCode::too_large, "a command that blocks has at most {} keys and {} bytes", blocked_keys_max,
                  blocked_request_bytes_max);
    return caller_.waits_in_line && stage_.mode == Stage::Mode::write ? join_or_leave_lines(keys) : Status();
  }

  Status join_or_leave_lines(Keyspace& keys) {
    if (!caller_.block) return caller_.ticket != 0 ? waiters::leave(keys, caller_.ticket) : Status();
    if (!caller_.block->line || caller_.ticket != 0) return {};
    TRY(caller_.ticket, waiters::join(keys, caller_.database, *caller_.block));
    return {};
  }

  void note_subjects(Keyspace& keys) {
    constexpr size_t subjects_max = 16, subject_bytes_max = 1024;
    for (Bytes& subject : keys.subjects)
      if (outcome_.subjects.size() < subjects_max && subject.size() <= subject_bytes_max)
        outcome_.subjects.push_back(std::move(subject));
  }

  void note_block(size_t reply_start) {
    outcome_.block = std::make_unique<proto::Block>();
    proto::Block& block = *outcome_.block;
    for (Bytes& key : caller_.block->keys) block.add_keys(std::move(key));
    block.set_timeout_ms(caller_.block->timeout_ms);
    block.set_has_line(caller_.block->line.has_value());
    block.set_line(caller_.block->line.value_or(""));
    block.set_retry(std::move(caller_.block->retry));
    block.set_timeout_reply(reply_.buffer().substr(reply_start));
    block.set_ticket(caller_.ticket);
    block.set_ahead(caller_.ahead);
    reply_.buffer().resize(reply_start);
  }

  Status watch(Keyspace& keys) {
    outcome_.watched = calls_.to_watch;
    for (proto::Watched& each : outcome_.watched) {
      TRY(const Key key, keys.open(each.database(), each.name()));
      each.set_exists(key.exists());
      each.set_version(key.exists() ? key.version() : keys.head.version);
    }
    reply_.ok();
    return {};
  }

  static Result<bool> has_changed(Keyspace& keys, const proto::Watched& watched) {
    TRY(const Key key, keys.open(watched.database(), watched.name()));
    if (key.exists() || watched.exists()) return key.exists() != watched.exists() || key.version() != watched.version();
    return keys.may_have_existed(watched.database(), watched.name(), watched.version());
  }

  Status run_transaction(Keyspace& keys) {
    for (const proto::Watched& watched : calls_.watched) {
      TRY(const bool is_changed, has_changed(keys, watched));
      if (!is_changed) continue;
      reply_.null_array();
      return {};
    }
    reply_.array(calls_.requests.size());
    for (const BytesView request : calls_.requests) TRY_STATUS(run_request(keys, request));
    return {};
  }

  const Stage& stage_;
  const Calls& calls_;
  Caller caller_;
  Outcome& outcome_;
  resp::Reply reply_;
  std::vector<BytesView> arguments_;
  uint64_t work_ = 0;
};

}  // namespace

uint32_t root_group_of(uint32_t slot) { return first_slot_group + slot / slots_of_a_root; }

uint32_t place_of_slot(uint32_t slot) {
  return slot / slots_of_a_root + root_groups * with_bits_reversed(slot % slots_of_a_root / slots_of_a_place);
}

SlotRange SlotRange::of(uint32_t group, uint32_t depth) {
  const uint32_t index = group - first_slot_group;
  const uint32_t first =
      index % root_groups * slots_of_a_root + with_bits_reversed(index / root_groups) * slots_of_a_place;
  return {.first = first, .end = first + (slots_of_a_root >> depth)};
}

SlotRange SlotRange::of(uint32_t group, const Head& head) {
  if (group == standalone_group) return {};
  return head.end_slot != 0 ? SlotRange{.first = head.first_slot, .end = head.end_slot} : of(group, 0);
}

void run_calls(const Stage& stage, const Calls& calls, Outcome& outcome) { CallsRun(stage, calls, outcome).run(); }

}  // namespace asterism::keys
