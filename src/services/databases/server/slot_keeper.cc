#include "services/databases/server/slot_keeper.h"

#include "engine/runtime/timeout.h"
#include "services/databases/defects.h"
#include "services/databases/sql_files.h"

namespace asterism::databases {

static constexpr Duration slots_save_pause = 1s, slots_reread_pause = 2ms;

Task<Status> SlotKeeper::start() {
  if (!wal_.instance.has_slots()) stored_ = Slots().SerializeAsString();
  // The rows of the catalog must be held before a client can advance a slot. keep_saving() reports failures.
  if (wal_.instance.has_slots()) (void)co_await save();
  server_.supervise(keep_saving());
  co_return Status();
}

Task<Status> SlotKeeper::keep_saving() {
  uint64_t decodings = 0;
  std::string last_failure;
  const auto has_slots = [this] { return wal_.instance.has_slots() || is_unsettled_; };
  for (;; co_await sleep_for(slots_save_pause)) {
    if (!has_slots()) catalog_.close_idle_link();
    // A function may create a slot although no session has named that step.
    CO_TRY_STATUS(co_await server_.until([&] { return has_slots() || server_.decodings() != decodings; }));
    decodings = server_.decodings();
    const Status saved = co_await save();
    if (!saved && saved.error().message != last_failure)
      server_.context.log.warning("PostgreSQL's replication slots are not saved: {}", saved.error().message);
    last_failure = saved ? "" : saved.error().message;
  }
}

Task<Result<std::vector<TextRow>>> SlotKeeper::ask(std::string text) {
  auto rows = co_await catalog_.ask_rows(text);
  // A superuser may have ended the idle session.
  if (!rows) rows = co_await catalog_.ask_rows(text);
  co_return rows;
}

Task<Status> SlotKeeper::save() {
  const Semaphore::Permit turn = co_await saving_.acquire();
  // It stays set after a failure, and if the caller's session ends meanwhile.
  is_unsettled_ = true;
  CO_TRY(const SlotReading reading, co_await with_timeout(server_.patience(), read_protected()));
  // Otherwise a failover could drop WAL that a slot has passed, or a commit that its exported snapshot shows.
  CO_TRY_STATUS(co_await server_.until([&] { return wal_.committed() >= reading.flushed; }));
  CO_TRY_STATUS(co_await store(reading.slots));
  const bool holds_other_xmin = reading.needed_xmin != reading.held_xmin || reading.needed_xmin != requested_xmin_;
  if (holds_other_xmin) hold_catalog(reading.needed_xmin, reading.held_xmin);
  // The feedback may be lost, and vacuum would then be held up for good.
  is_unsettled_ = !reading.has_all || holds_other_xmin;
  co_return Status();
}

/// A reading whose slots keep their rows of the catalog, even when the server's own slots advance.
Task<Result<SlotReading>> SlotKeeper::read_protected() {
  for (;; co_await sleep_for(slots_reread_pause)) {
    CO_TRY(const std::vector<TextRow> rows, co_await ask(sql::read_slots));
    CO_TRY(SlotReading reading, SlotReading::parse(rows));
    const auto covers = [&](uint64_t xmin) { return xmin != 0 && xmin <= reading.needed_xmin; };
    const bool is_protected = reading.needed_xmin == 0 || (covers(reading.held_xmin) && covers(requested_xmin_));
    if (is_protected && !reading.has_torn_slot) co_return reading;
    if (!is_protected) hold_catalog(covers(requested_xmin_) ? requested_xmin_ : reading.needed_xmin, reading.held_xmin);
  }
}

void SlotKeeper::hold_catalog(uint64_t xmin, uint64_t held_xmin) {
  // The server moves the horizon back only by way of none.
  if (xmin < std::max(requested_xmin_, held_xmin)) wal_.hold_catalog(0);
  wal_.hold_catalog(xmin);
  requested_xmin_ = xmin;
}

Task<Status> SlotKeeper::store(const Slots& slots) {
  Bytes encoded = slots.SerializeAsString();
  if (encoded == stored_) co_return Status();
  stored_.reset();
  Command command;
  *command.mutable_store_slots() = slots;
  CO_TRY_STATUS(co_await wal_.propose(std::move(command)));
  stored_ = std::move(encoded);
  co_return Status();
}

Task<Status> SlotKeeper::await_sent(uint32_t process_id) {
  if (server_.context.defects.has(defect::send_uncommitted_changes)) co_return Status();
  const std::string text = fmt::format(
      "SELECT pg_current_wal_flush_lsn(), state, sent_lsn, sync_priority > 0 "
      "FROM (SELECT) AS one LEFT JOIN pg_stat_get_wal_senders() ON pid = {}",
      process_id);
  CO_TRY(const std::vector<TextRow> rows, co_await with_timeout(server_.patience(), ask(text)));
  if (rows.size() != 1 || rows[0].size() != 4) co_return fail(ErrorCode::internal, "a malformed row of a WAL sender");
  const TextRow& sender = rows[0];
  if (sender[3] == "t") co_return fail(ErrorCode::unauthorized, "a client has the synchronous standby's name");
  // A base backup is of no use before its last answer, which waits for save().
  if (sender[1] == "backup") co_return Status();
  CO_TRY(const uint64_t flushed, parse_position(sender[0]));
  std::optional<uint64_t> sent;
  if (sender[1] == "catchup" || sender[1] == "streaming") sent = parse_position(sender[2]).value_or(flushed);
  // A sender that is behind need not wait for the latest WAL. It may be decoding the record that follows its position.
  const auto has_next_record = [&] {
    return sent && wal_.committed() > *sent &&
           !is_behind_last_record(server_.group.map(), wal_.instance, *sent).value_or(true);
  };
  co_return co_await server_.until([&] { return wal_.committed() >= flushed || has_next_record(); });
}

}  // namespace asterism::databases
