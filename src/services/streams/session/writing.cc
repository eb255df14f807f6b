// A session's statements that change rows.
#include <algorithm>

#include "engine/base/contains.h"
#include "engine/base/retry.h"
#include "services/streams/session/copy_format.h"
#include "services/streams/session/session.h"
#include "services/streams/session/table_writer.h"

namespace asterism::streams::session {

namespace {

/// A retry sees the row that won the race for a key, so further failures are most likely the statement's own.
constexpr size_t unique_retries_max = 5;

std::string_view command_of(const statement::Write& write) {
  using Kind = statement::Write::Kind;
  if (write.kind == Kind::insert) return "INSERT";
  if (write.kind == Kind::update) return "UPDATE";
  return write.kind == Kind::remove ? "DELETE" : "TRUNCATE TABLE";
}

std::string tag_of(const statement::Write& write, uint64_t count) {
  using Kind = statement::Write::Kind;
  if (write.kind == Kind::truncate) return std::string(command_of(write));
  return fmt::format("{} {}{}", command_of(write), write.kind == Kind::insert ? "0 " : "", count);
}

/// `change` is a row of statement::Write::query.
SqlStatus apply_change(const statement::Write& write, Row change, TableWriter& writer, RowQueue& returned) {
  const size_t width = write.table->columns.size();
  const auto part = [&](size_t first, size_t count) {
    const auto from = std::move_iterator(change.begin() + static_cast<ptrdiff_t>(first));
    return Row(from, from + static_cast<ptrdiff_t>(count));
  };
  const size_t removes_at = 0, adds_at = 1 + width, returning_at = 2 * (1 + width);
  if (std::get<bool>(change[removes_at])) TRY_STATUS(writer.remove(part(removes_at + 1, width)));
  if (std::get<bool>(change[adds_at])) TRY_STATUS(writer.add(part(adds_at + 1, width)));
  if (write.returning.empty()) return {};
  return returned.push(part(returning_at, write.returning.size()));
}

/// For a transaction that may have altered or dropped the tables since it has changed their rows.
void follow_definitions(const Schema& schema, const std::set<RelationId>& redefined,
                        std::vector<TableChanges>& tables) {
  for (TableChanges& each : tables) {
    if (!redefined.contains(each.table->id)) continue;
    const Entry* entry = schema.find(each.table->id);
    each.table = entry != nullptr ? entry->relation : nullptr;
  }
  std::erase_if(tables, [](const TableChanges& each) { return each.table == nullptr; });
}

/// All that the decoding of a COPY's data touches.
struct CopyWork {
  std::shared_ptr<const Binding> binding;  // has the decoder's statement
  CopyDecoder decoder;
  Rows rows{};
  bool needs_data = false;

  /// After an error, `rows` has those before it.
  SqlStatus decode_batch() {
    for (size_t bytes = 0; bytes < batch_bytes;) {
      TRY(std::optional<Row> row, decoder.next());
      needs_data = !row;
      if (needs_data) break;
      bytes += memory_of(*row);
      rows.push_back(std::move(*row));
    }
    return {};
  }
};

/// Adds a batch of the rows that are whole, and yields their number.
Task<SqlResult<uint64_t>> add_decoded(Context& context, std::shared_ptr<CopyWork> work, TableWriter& writer) {
  auto job = [work] { return work->decode_batch(); };
  SqlStatus decoded;
  if (work->decoder.unread_bytes() > copied_on_core_bytes_max)
    decoded = co_await compute(context, std::move(job));
  else
    decoded = job();
  const Rows rows = std::exchange(work->rows, {});
  for (const Row& row : rows) CO_TRY_STATUS(writer.add(row));
  CO_TRY_STATUS(std::move(decoded));
  CO_TRY_STATUS(co_await writer.pass_on());
  co_return rows.size();
}

std::unexpected<SqlError> beyond_iceberg_transaction(std::string_view what) {
  SqlError error(sqlstate::feature_not_supported, fmt::format("a transaction that changes an Iceberg table {}", what));
  error.hint = "Commit each statement by itself.";
  return std::unexpected(std::move(error));
}

}  // namespace

/// A query would miss the transaction's own changes of an Iceberg table.
SqlStatus Session::check_not_changed(const Query& query) {
  const iceberg::TableWrite* changes = transaction().iceberg_changes.get();
  if (changes == nullptr || !contains(query.plan.inputs, changes->table().id, &Input::relation)) return {};
  return beyond_iceberg_transaction("cannot read, update or delete its rows afterwards");
}

/// Null for any other table. The caller makes it the transaction's.
Task<SqlResult<std::shared_ptr<iceberg::TableWrite>>> Session::iceberg_changes_for(
    std::shared_ptr<const Relation> table) {
  const Transaction& open = transaction();
  if (open.iceberg_changes != nullptr && open.iceberg_changes->table().id == table->id &&
      open.iceberg_changes->table().columns == table->columns)
    co_return open.iceberg_changes;
  if (open.iceberg_changes == nullptr && !names_iceberg(*table)) co_return nullptr;
  if (open.has_rows()) co_return beyond_iceberg_transaction("changes no other table");
  if (open.has_savepoints()) co_return beyond_iceberg_transaction("has no savepoints");
  co_return co_await context_.database.begin_iceberg_write(requester_, std::move(table));
}

SqlStatus Session::check_may_write(std::string_view command) const {
  if (settings_.is_read_only())
    return sql_error(sqlstate::read_only_sql_transaction, "cannot execute {} in a read-only transaction", command);
  if (settings_.repeats_reads())
    return sql_error(sqlstate::feature_not_supported, "{} is not supported in REPEATABLE READ, which only reads",
                     command);
  return {};
}

Task<SqlStatus> Session::write(Portal& portal, const statement::Write& write, bool is_last) {
  CO_TRY_STATUS(check_may_write(command_of(write)));
  Transaction& open = transaction();
  CO_TRY_STATUS(context_.database.check(requester_, Permission::write, *write.table));
  if (is_last && open.state == Transaction::State::implicit && !open.has_rows() && !open.has_defined) {
    const SqlStatus written = co_await write_alone(portal, write);
    // Nothing has taken effect, so the statement may be bound again.
    if (!written) portal.tag.clear();
    co_return written;
  }
  CO_TRY_STATUS(co_await check_current({write.table}));
  co_return co_await buffer_changes(portal, write, open.lookups_left);
}

/// Runs and commits the statement, again and again while other sessions change the rows that it has read.
Task<SqlStatus> Session::write_alone(Portal& portal, const statement::Write& write) {
  const Instant deadline = context_.executor.now() + retry_time_max;
  const bool reads_table = std::ranges::count(write.query.plan.inputs, write.table->id, &Input::relation) > 0;
  size_t unique_retries_left = write.kind == statement::Write::Kind::insert && reads_table ? unique_retries_max : 0;
  for (Backoff pauses(2ms, retry_pause_max);;) {
    size_t lookups_left = 0;
    SqlStatus status = co_await buffer_changes(portal, write, lookups_left);
    const bool was_buffered = status.has_value();
    if (was_buffered) status = co_await write_changes();
    transaction().changes.clear();
    transaction().iceberg_changes.reset();
    // The error may be that of a table that was dropped and created again.
    if (!was_buffered) CO_TRY_STATUS(co_await check_current({write.table}));
    if (status || context_.executor.now() >= deadline) co_return status;
    if (was_buffered && status.error().state == sqlstate::unique_violation && unique_retries_left > 0)
      --unique_retries_left;
    else if (status.error().state != sqlstate::serialization_failure)
      co_return status;
    co_await sleep_for(Duration(context_.random.between(0, pauses.next().count())));
  }
}

Task<SqlStatus> Session::buffer_changes(Portal& portal, const statement::Write& write, size_t& lookups_left) {
  CO_TRY(const auto files, co_await iceberg_changes_for(write.table));
  if (files != nullptr && write.kind == statement::Write::Kind::truncate) {
    CO_TRY_STATUS(check_not_changed(write.query));
    files->remove_all();
    transaction().iceberg_changes = files;
    portal.tag = tag_of(write, 0);
    co_return SqlStatus();
  }
  if (files != nullptr && write.kind != statement::Write::Kind::insert) {
    CO_TRY_STATUS(check_not_changed(write.query));
    CO_TRY_STATUS(co_await files->hold_off_compaction());
  }
  CO_TRY(const auto changes, co_await open_rows(portal, write.query));
  portal.tag = command_of(write);
  transaction().iceberg_changes = files;
  WriteBuffer& buffer = transaction().changes;
  TableWriter writer(context_, buffer, write.table, {.write = files.get(), .held = &transaction().held_for_iceberg});
  auto returned = std::make_unique<RowQueue>(context_);
  uint64_t count = 0;
  while (true) {
    CO_TRY(Rows rows, co_await changes->next(rows_per_turn));
    if (rows.empty()) break;
    if (count > 0) co_await yield_now();
    // The query's snapshot would not last.
    if (buffer.needs_turn()) co_await buffer.wait_for_turn(context_.executor.now() + query_wait_max);
    count += rows.size();
    for (Row& change : rows) CO_TRY_STATUS(apply_change(write, std::move(change), writer, *returned));
    CO_TRY_STATUS(co_await writer.pass_on());
  }
  if (files != nullptr) CO_TRY_STATUS(co_await files->keep_other_rows());
  CO_TRY_STATUS(co_await writer.check_keys(requester_, lookups_left));
  portal.rows = std::move(returned);
  portal.tag = tag_of(write, count);
  co_return SqlStatus();
}

Task<SqlStatus> Session::copy_in(Portal& portal, const statement::CopyIn& copy) {
  CO_TRY_STATUS(check_may_write("COPY FROM"));
  CO_TRY_STATUS(context_.database.check(requester_, Permission::write, *copy.table));
  CO_TRY_STATUS(co_await check_current({copy.table}));
  CO_TRY(const auto files, co_await iceberg_changes_for(copy.table));
  transaction().iceberg_changes = files;
  portal.tag = "COPY";
  const bool is_binary = copy.format.kind == CopyFormat::Kind::binary;
  CO_TRY_STATUS(client_.begin_copy(Client::Copy::in, is_binary, copy.columns.size()));
  WriteBuffer& buffer = transaction().changes;
  TableWriter writer(context_, buffer, copy.table, {.write = files.get(), .held = &transaction().held_for_iceberg});
  const auto work = std::make_shared<CopyWork>(CopyWork{.binding = portal.binding, .decoder = CopyDecoder(copy)});
  CopyDecoder& decoder = work->decoder;
  MemoryShare::Hold held(&context_.memory);
  uint64_t count = 0;
  size_t bytes_in_turn = 0;
  for (bool has_ended = false; !has_ended;) {
    CO_TRY(const std::optional<Bytes> data, co_await client_.next_copy_data());
    has_ended = !data;
    if (has_ended)
      decoder.end_input();
    else
      decoder.add(*data);
    CO_TRY_STATUS(hold(held, decoder.buffered_bytes()));
    do {
      if (buffer.needs_turn()) co_await buffer.wait_for_turn(Instant::never());
      const size_t unread_bytes = decoder.unread_bytes();
      CO_TRY(const uint64_t added, co_await add_decoded(context_, work, writer));
      count += added;
      bytes_in_turn += unread_bytes - decoder.unread_bytes();
      if (work->needs_data && bytes_in_turn < small_input_bytes_max) break;
      bytes_in_turn = 0;
      co_await yield_now();
    } while (!work->needs_data);
  }
  portal.tag = fmt::format("COPY {}", count);
  co_return co_await writer.check_keys(requester_, transaction().lookups_left);
}

/// Writes the transaction's changes. From then on only the database can end the statement, unless the write fails.
Task<SqlStatus> Session::write_changes() {
  if (!transaction().has_rows()) co_return SqlStatus();
  SqlStatus written;
  if (const std::shared_ptr<iceberg::TableWrite> files = std::move(transaction().iceberg_changes)) {
    CO_TRY_STATUS(co_await files->write_rest());
    is_committing_ = true;
    written = co_await files->commit();
  } else {
    std::vector<TableChanges> tables = co_await transaction().changes.take_all();
    follow_definitions(*context_.database.schema(requester_), transaction().redefined, tables);
    is_committing_ = true;
    written = co_await context_.database.write(requester_, std::move(tables), deadline_);
  }
  if (!written) {
    is_committing_ = false;
    supervisor_.wake_all();
  }
  co_return written;
}

}  // namespace asterism::streams::session
