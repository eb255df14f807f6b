// A session's statements that read: SELECT, feeds, COPY TO, cursors and EXPLAIN.
#include <algorithm>

#include "services/streams/catalog/changes.h"
#include "services/streams/flow/row_list.h"
#include "services/streams/session/copy_format.h"
#include "services/streams/session/feed_rows.h"
#include "services/streams/session/query_rows.h"
#include "services/streams/session/session.h"

namespace asterism::streams::session {

namespace {

/// The rows of one FETCH. It does not keep its cursor open.
class FetchedRows final : public RowSource {
 public:
  FetchedRows(const std::shared_ptr<Portal>& cursor, uint64_t count)
      : cursor_(cursor), is_feed_(cursor->is_feed()), rows_left_(count) {}

  Task<SqlResult<Rows>> next(uint64_t rows_max) override {
    const std::shared_ptr<Portal> cursor = cursor_.lock();
    if (cursor == nullptr || cursor->rows == nullptr || rows_left_ == 0) co_return Rows();
    if (cursor->state == Portal::State::running)
      co_return sql_error(sqlstate::object_not_in_prerequisite_state, "the cursor has failed");
    cursor->state = Portal::State::running;
    CO_TRY(Rows rows, co_await cursor->rows->next(std::min(rows_max, rows_left_)));
    cursor->state = Portal::State::suspended;
    if (rows.empty()) cursor->rows.reset();
    // A feed's next rows may never come.
    rows_left_ = is_feed_ ? 0 : rows_left_ - rows.size();
    co_return rows;
  }
  bool is_feed() const override { return is_feed_; }

 private:
  std::weak_ptr<Portal> cursor_;
  bool is_feed_;
  uint64_t rows_left_;
};

}  // namespace

SqlStatus Session::check_readable(const std::vector<std::shared_ptr<const Relation>>& relations) const {
  for (const auto& relation : relations)
    if (relation->kind != Relation::Kind::system)
      TRY_STATUS(context_.database.check(requester_, Permission::read, *relation));
  return {};
}

/// For a statement that has begun: its role may have been dropped since, or have lost a permission.
SqlStatus Session::check_still_permitted(const Statement& bound) const {
  if (identity_.role && !identity_.role->rights().login)
    return sql_error(sqlstate::insufficient_privilege, "role \"{}\" is not permitted to log in",
                     identity_.role->role());
  const auto* select = std::get_if<statement::Select>(&bound);
  const auto* follow = std::get_if<statement::Follow>(&bound);
  const auto* declare = std::get_if<statement::Declare>(&bound);
  if (const auto* fetch = std::get_if<statement::Fetch>(&bound); fetch != nullptr && portals_.contains(fetch->cursor))
    declare = std::get_if<statement::Declare>(&portals_.at(fetch->cursor)->binding->statement);
  if (declare != nullptr) {
    select = std::get_if<statement::Select>(&declare->rows);
    follow = std::get_if<statement::Follow>(&declare->rows);
  }
  if (select != nullptr) return check_readable(select->query.uses);
  if (follow != nullptr) return check_readable({follow->relation});
  if (const auto* explain = std::get_if<statement::Explain>(&bound)) return check_readable(explain->uses);
  if (const auto* create = std::get_if<statement::Create>(&bound))
    return check_readable(create->rows ? create->rows->uses : create->uses);
  if (const auto* refresh = std::get_if<statement::Refresh>(&bound)) return check_readable({refresh->view});
  if (const auto* copy = std::get_if<statement::CopyIn>(&bound))
    return context_.database.check(requester_, Permission::write, *copy->table);
  const auto* write = std::get_if<statement::Write>(&bound);
  if (write == nullptr) return {};
  TRY_STATUS(context_.database.check(requester_, Permission::write, *write->table));
  return check_readable(write->query.uses);
}

/// For relations that the database is not asked about at once, so that it cannot tell that they are out of date.
Task<SqlStatus> Session::check_current(std::vector<std::shared_ptr<const Relation>> relations) {
  if (!transaction().has_synced) CO_TRY_STATUS(co_await context_.database.sync());
  transaction().has_synced = true;
  const std::shared_ptr<const Schema> current = context_.database.schema(requester_);
  for (const auto& relation : relations) CO_TRY_STATUS(entry_of(*current, *relation));
  co_return SqlStatus();
}

/// The query is a part of the portal's statement.
Task<SqlResult<std::unique_ptr<RowSource>>> Session::open_rows(const Portal& portal, const Query& query) {
  CO_TRY_STATUS(check_readable(query.uses));
  CO_TRY_STATUS(check_not_changed(query));
  std::vector<std::shared_ptr<const Relation>> views;
  for (const auto& relation : query.uses)
    if (relation->kind == Relation::Kind::view) views.push_back(relation);
  if (!views.empty()) CO_TRY_STATUS(co_await check_current(std::move(views)));
  if (!settings_.repeats_reads())
    requester_.snapshots.reset();
  else if (requester_.snapshots == nullptr)
    requester_.snapshots = context_.database.hold_snapshots();
  std::shared_ptr<const Query> shared(portal.binding, &query);
  const bool is_large = portal.binding->bytes > small_input_bytes_max;
  co_return co_await open_query(context_, requester_, *portal.binding, transaction().changes, std::move(shared),
                                is_large);
}

Task<SqlStatus> Session::select(Portal& portal, const statement::Select& select) {
  for (const statement::Set& each : select.settings) CO_TRY_STATUS(settings_.set(each.name, each.value, each.is_local));
  CO_TRY(portal.rows, co_await open_rows(portal, select.query));
  if (select.copy) co_return co_await copy_out(portal, *select.copy, select.query.columns);
  if (!select.parquet_path.empty()) co_return co_await copy_to_parquet(portal, select);
  portal.tag = "SELECT";
  portal.tag_counts_rows = true;
  co_return SqlStatus();
}

Task<SqlStatus> Session::follow(Portal& portal, const statement::Follow& follow) {
  CO_TRY_STATUS(check_readable({follow.relation}));
  std::shared_ptr<const statement::Follow> shared(portal.binding, &follow);
  CO_TRY(portal.rows, co_await open_feed(context_, requester_, std::move(shared)));
  if (follow.copy) co_return co_await copy_out(portal, *follow.copy, follow.columns);
  portal.tag = "SELECT";
  portal.tag_counts_rows = true;
  co_return SqlStatus();
}

Task<SqlStatus> Session::copy_out(Portal& portal, const CopyFormat& format, const Columns& columns) {
  const bool is_binary = format.kind == CopyFormat::Kind::binary;
  portal.tag = "COPY";
  CO_TRY_STATUS(client_.begin_copy(Client::Copy::out, is_binary, columns.size()));
  Bytes data = copy_header(format, columns);
  // Clients expect the binary header in one message with the first row.
  if (!is_binary && !data.empty()) CO_TRY_STATUS(co_await client_.take_copy_data(std::exchange(data, {})));
  uint64_t count = 0;
  while (true) {
    CO_TRY(const Rows rows, co_await next_rows(portal, UINT64_MAX));
    if (rows.empty()) break;
    for (const Row& row : rows) {
      append_copy_row(format, columns, row, data);
      CO_TRY_STATUS(co_await client_.take_copy_data(std::exchange(data, {})));
    }
    count += rows.size();
    co_await yield_now();
  }
  data += copy_trailer(format);
  if (!data.empty()) CO_TRY_STATUS(co_await client_.take_copy_data(std::move(data)));
  client_.end_copy_out();
  portal.rows.reset();
  portal.tag = fmt::format("COPY {}", count);
  co_return SqlStatus();
}

Task<SqlStatus> Session::copy_to_parquet(Portal& portal, const statement::Select& select) {
  uint64_t count = 0;
  const auto next_list = [&]() -> Task<SqlResult<Bytes>> {
    CO_TRY(const Rows rows, co_await next_rows(portal, UINT64_MAX));
    Bytes list;
    for (const Row& row : rows) append_change(1, row, list);
    count += rows.size();
    co_return list;
  };
  CO_TRY_STATUS(
      co_await context_.database.write_parquet(requester_, select.parquet_path, select.query.columns, next_list));
  portal.rows.reset();
  portal.tag = fmt::format("COPY {}", count);
  co_return SqlStatus();
}

Task<SqlStatus> Session::declare(Portal& portal, const statement::Declare& declare) {
  auto cursor = std::make_shared<Portal>(context_);
  cursor->script = portal.script;
  cursor->binding = portal.binding;
  cursor->outlives_transaction = transaction().state == Transaction::State::implicit;
  CO_TRY_STATUS(hold(cursor->held, portal.held.bytes()));
  if (const auto* query = std::get_if<statement::Select>(&declare.rows)) {
    cursor->columns = query->query.columns;
    CO_TRY_STATUS(co_await select(*cursor, *query));
  } else {
    const auto& feed = std::get<statement::Follow>(declare.rows);
    cursor->columns = feed.columns;
    CO_TRY_STATUS(co_await follow(*cursor, feed));
  }
  cursor->state = Portal::State::suspended;
  portal.tag = "DECLARE CURSOR";
  co_return add_portal(declare.cursor, std::move(cursor));
}

SqlStatus Session::fetch(Portal& portal, const statement::Fetch& fetch) {
  TRY(const std::shared_ptr<Portal> cursor, find_portal(fetch.cursor));
  // Other portals have not started, or could fetch from one another.
  if (!std::holds_alternative<statement::Declare>(cursor->binding->statement) || !cursor->columns)
    return sql_error(sqlstate::invalid_cursor_name, "portal \"{}\" was not opened by DECLARE", fetch.cursor);
  // The cursor may have been declared again since the FETCH was bound.
  if (portal.columns != cursor->columns)
    return sql_error(sqlstate::feature_not_supported, "cached plan must not change result type");
  portal.rows = std::make_unique<FetchedRows>(cursor, fetch.count.value_or(UINT64_MAX));
  portal.tag = "FETCH";
  portal.tag_counts_rows = true;
  return {};
}

/// Runs the query, and adds what its readers have noted.
Task<SqlStatus> Session::analyze(Portal& portal, const Query& query, std::vector<std::string>& lines) {
  const Instant began = context_.executor.now();
  const auto notes = std::make_shared<std::vector<std::string>>();
  requester_.notes = notes;
  CO_TRY(portal.rows, co_await open_rows(portal, query));
  uint64_t count = 0;
  for (;; co_await yield_now()) {
    CO_TRY(const Rows rows, co_await next_rows(portal, UINT64_MAX));
    if (rows.empty()) break;
    count += rows.size();
  }
  portal.rows.reset();
  lines.insert(lines.end(), notes->begin(), notes->end());
  lines.push_back(fmt::format("Rows: {}", count));
  lines.push_back(fmt::format("Execution Time: {:.3f} ms", (context_.executor.now() - began) / 1.0ms));
  co_return SqlStatus();
}

Task<SqlStatus> Session::explain(Portal& portal, const statement::Explain& explain) {
  CO_TRY_STATUS(check_readable(explain.uses));
  std::vector<std::string> lines = explain.lines;
  if (explain.analyzed) CO_TRY_STATUS(co_await analyze(portal, *explain.analyzed, lines));
  auto rows = std::make_unique<RowQueue>(context_);
  for (std::string& line : lines) CO_TRY_STATUS(rows->push({std::move(line)}));
  portal.rows = std::move(rows);
  portal.tag = "EXPLAIN";
  co_return SqlStatus();
}

}  // namespace asterism::streams::session
