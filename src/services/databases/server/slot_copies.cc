#include "services/databases/server/slot_copies.h"

#include <ranges>

#include "engine/runtime/programs.h"
#include "engine/runtime/timeout.h"
#include "services/databases/defects.h"
#include "services/databases/server/scripts.h"
#include "services/databases/sql_files.h"

namespace asterism::databases {

static constexpr Duration copies_look_pause = 1s, copies_retry_pause = 100ms;
/// A standby restarts for a new slot after so long, times its place among the replicas. So slots that are created
/// together cost one restart, and another standby serves meanwhile.
static constexpr Duration reload_wait = 5s;
/// Each advance decodes all WAL since the oldest open transaction. The pause after it is so many times as long.
static constexpr int advance_pause_factor = 10;

static Error reload_for(const Slot& slot) {
  return {ErrorCode::wrong_epoch, fmt::format("it loads the replication slot {}", slot.name())};
}

static Task<Status> write_file(Program& script, std::string path, Bytes content) {
  co_return co_await write(script, fmt::format("{} {}\n", content.size(), path) + content);
}

Task<Status> SlotCopies::install() {
  stored_version_ = installed_version_ = group_.known().slots_version();
  if (!group_.known().has_slots()) co_return Status();
  CO_TRY(stored_, read_slots(group_.map(), group_.known()));
  for (const Slot& slot : stored_.slots()) copies_[slot.name()] = slot;
  CO_TRY(Bytes listing, co_await server_.output_of(script::list_wal, {}));
  CO_TRY(const auto script, server_.launch(script::add_files));
  const Status written = co_await write_files(*script, std::move(listing));
  script->close_input();
  CO_TRY_STATUS(co_await Postmaster::finish(*script));
  co_return written;
}

Task<Status> SlotCopies::write_files(Program& script, Bytes wal_listing) {
  for (const Slot& slot : stored_.slots()) {
    CO_TRY_STATUS(co_await write_file(script, fmt::format("pg_replslot/{}/state", slot.name()), slot.state()));
    if (slot.snapshot().empty()) continue;
    std::string position = position_text(slot.restart());
    std::ranges::replace(position, '/', '-');
    CO_TRY_STATUS(co_await write_file(script, fmt::format("pg_logical/snapshots/{}.snap", position), slot.snapshot()));
  }
  std::set<std::string_view> present;
  for (const auto line : std::views::split(wal_listing, '\n')) present.emplace(line);
  CO_TRY(const uint64_t replay_start, parse_position(BytesView(wal_listing).substr(0, wal_listing.find('\n'))));
  const uint64_t segment_bytes = group_.known().origin().segment_bytes();
  if (segment_bytes == 0) co_return fail(ErrorCode::wrong_epoch, "this node's replica has moved or was replaced");
  const uint64_t first = first_needed_segment(stored_, segment_bytes);
  for (uint64_t start = first; first != 0 && start + segment_bytes <= replay_start; start += segment_bytes) {
    const Instance& instance = group_.known();
    // The slots have advanced meanwhile, or the folder is ahead of the group and will be given up.
    if (start < instance.wal_start() || start + segment_bytes > instance.wal_end()) continue;
    const std::string name = segment_name(timeline_at(instance, start + segment_bytes - 1), start, segment_bytes);
    if (present.contains(name)) continue;
    CO_TRY(Bytes segment, read_segment(group_.map(), instance, start));
    CO_TRY_STATUS(co_await write_file(script, "pg_wal/" + name, std::move(segment)));
  }
  co_return Status();
}

/// Takes the replica's slots, and drops the copies that cannot become one of them.
Task<Result<SlotCopies::Databases>> SlotCopies::compare() {
  CO_TRY(stored_, read_slots(group_.map(), group_.known()));
  stored_version_ = group_.known().slots_version();
  Databases databases;
  if (copies_.empty()) co_return databases;
  CO_TRY(const std::vector<TextRow> rows, co_await catalog_.ask_rows(sql::list_copies));
  for (const TextRow& row : rows) databases[row.front()] = row.back();
  std::vector<std::string> useless;
  for (const auto& [name, copy] : copies_) {
    const Slot* const slot = find_slot(stored_, name);
    const bool is_whole = is_lost(copy) || databases.contains(name);
    if (slot == nullptr || !is_whole || !can_advance_to(copy, *slot)) useless.push_back(name);
  }
  for (const std::string& name : useless) CO_TRY_STATUS(co_await drop(name));
  co_return databases;
}

Task<Status> SlotCopies::drop(std::string name) {
  CO_TRY_STATUS(co_await catalog_.ask(
      fmt::format("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = {}",
                  in_quotes(name, '\'')),
      0));
  copies_.erase(name);
  co_return Status();
}

/// Null if there is none, or if a restart would load the same slots again.
const Slot* SlotCopies::find_lacking(bool counts_short_lived) const {
  if (stored_version_ == installed_version_) return nullptr;
  for (const Slot& slot : stored_.slots())
    if (!copies_.contains(slot.name()) && (counts_short_lived || !is_short_lived(slot))) return &slot;
  return nullptr;
}

Task<Status> SlotCopies::advance(Slot stored, std::string database, int times) {
  const std::string text = fmt::format(
      "SELECT count(pg_replication_slot_advance(slot_name, '{1}')) FROM pg_replication_slots, generate_series(1, {2}) "
      "WHERE slot_name = {0} AND confirmed_flush_lsn <> '{1}'",
      in_quotes(stored.name(), '\''), position_text(stored.confirmed()), times);
  const Result<Bytes> advanced = co_await catalog_.run(text, std::move(database));
  if (advanced) copies_[stored.name()] = std::move(stored);
  co_return advanced ? Status() : fail(advanced.error());
}

/// Only so that the copies give WAL up. False if a copy has to wait for the replay.
Task<Result<bool>> SlotCopies::advance_all(uint64_t replayed) {
  CO_TRY(Databases databases, co_await compare());
  bool has_all = true;
  for (const Slot& slot : stored_.slots()) {
    const auto copy = copies_.find(slot.name());
    if (copy == copies_.end() || copy->second.restart() >= slot.restart()) continue;
    if (replayed < slot.confirmed() || databases[slot.name()].empty()) {
      has_all = false;
      continue;
    }
    // The first call moves the confirmed position, and the second the beginning of the decoding.
    const Status advanced = co_await advance(slot, databases[slot.name()], 2);
    if (advanced) continue;
    has_all = false;
    const std::string& reason = advanced.error().message;
    const bool is_useless = reason.contains("has already been removed") || reason.contains("cannot advance");
    if (is_useless) CO_TRY_STATUS(co_await drop(slot.name()));
  }
  co_return has_all;
}

Task<void> SlotCopies::follow(std::function<uint64_t()> replayed) {
  Executor& executor = server_.context.executor;
  std::optional<Instant> lacking_since;
  while (true) {
    const Instant began = executor.now();
    const bool is_current = (co_await advance_all(replayed())).value_or(false);
    const Slot* const lacking = find_lacking(false);
    lacking_since = lacking != nullptr ? std::optional(lacking_since.value_or(began)) : std::nullopt;
    const std::vector<NodeId> replicas = group_.replicas();
    const auto place = std::ranges::find(replicas, server_.context.self) - replicas.begin() + 1;
    if (lacking != nullptr && began - *lacking_since >= place * reload_wait)
      co_return server_.end(reload_for(*lacking));
    if (!stored_.slots().empty() || !is_current)
      co_await sleep_for(std::max(copies_look_pause, advance_pause_factor * (executor.now() - began)));
    while (is_current && lacking == nullptr && group_.known().slots_version() == stored_version_)
      co_await group_.changed.wait();
  }
}

Task<Status> SlotCopies::check_for_claim() {
  checked_version_.reset();
  const Result<Databases> compared = co_await with_timeout(server_.patience(), compare());
  // The keeper asks again.
  if (!compared) co_await sleep_for(copies_retry_pause);
  if (!compared) co_return Status();
  const Slot* const lacking = find_lacking(true);
  if (lacking != nullptr && !server_.context.defects.has(defect::promote_without_slot))
    co_return fail(reload_for(*lacking));
  checked_version_ = stored_version_;
  co_return Status();
}

Task<Status> SlotCopies::finish() {
  if (copies_.empty()) co_return Status();
  // An advance that follow() has begun may still run.
  CO_TRY_STATUS(co_await catalog_.ask(
      "SELECT pg_terminate_backend(active_pid, 5000) FROM pg_replication_slots WHERE slot_type = 'logical'", 0));
  CO_TRY(const std::vector<TextRow> rows, co_await catalog_.ask_rows(sql::list_copies));
  for (const TextRow& row : rows) {
    const std::string &name = row.front(), &database = row.back();
    const Slot* const slot = find_slot(stored_, name);
    // The former primary has dropped the database, and had not saved that its slots went with it.
    if (slot == nullptr || database.empty()) {
      CO_TRY_STATUS(co_await drop(name));
      continue;
    }
    if (const Status advanced = co_await advance(*slot, database, 1); !advanced)
      server_.context.log.warning("PostgreSQL's replication slot {} may repeat changes, or fail: {}", name,
                                  advanced.error().message);
  }
  co_return Status();
}

}  // namespace asterism::databases
