#include "services/databases/feed/logged_table.h"

#include <fmt/ranges.h>

#include "engine/base/contains.h"
#include "engine/base/hash.h"
#include "services/databases/sql_files.h"

namespace asterism::databases {

namespace {

/// Its texts depend on the session's search path.
bool has_names_in_values(const FeedShape::Column& column) {
  return (column.type.starts_with("reg") || column.type.starts_with("_reg")) && !column.type.contains('.');
}

}  // namespace

std::string version_sql(std::string_view oids) { return fmt::format(sql::table_version, oids); }

Task<Result<std::unique_ptr<PostgresLoggedTable>>> PostgresLoggedTable::open(SourceWays ways, FeedName name,
                                                                             std::vector<std::string> columns,
                                                                             Use use) {
  SessionPool& sessions = *ways.sessions;
  CO_TRY(TableDescription table, co_await describe_table(sessions, name));
  const std::string& obstacle = use == Use::rows ? table.shape.obstacle : table.obstacle_to_changes;
  if (!obstacle.empty()) co_return fail(ErrorCode::unsupported, "{}", obstacle);

  auto logged = std::make_unique<PostgresLoggedTable>();
  logged->use_ = use;
  logged->name_ = table.table;
  for (const auto& [column, comparison] : table.comparisons) logged->all_columns_.push_back(comparison.name);
  logged->key_tag_ = table.key_tag;
  logged->has_key_ = use == Use::rows && !table.has_names_in_key;
  for (const std::string& wanted : columns) {
    const FeedShape::Column* column = table.shape.column(wanted);
    logged->is_padded_.push_back(column != nullptr && column->type == "bpchar");
    if (column != nullptr && has_names_in_values(*column)) logged->is_spelled_alike_ = false;
  }
  std::vector<std::string> asked = columns;
  if (logged->has_key_) asked.insert(asked.end(), table.shape.key.begin(), table.shape.key.end());
  CO_TRY_STATUS(co_await sessions.use([&](Link& link) -> Task<Result<bool>> {
    CO_TRY_STATUS(co_await logged->ask_catalog(link, table, asked));
    co_return true;
  }));
  CO_TRY(const TableDescription again, co_await describe_table(sessions, name, Described::version));
  if (again.version != table.version) co_return fail(ErrorCode::wrong_epoch, "{} has changed", table.table);
  ways.waits_for_locks = false;
  logged->source_ = make_table_source(std::move(ways), std::move(name), std::move(table), columns);
  co_return std::move(logged);
}

Task<Status> PostgresLoggedTable::ask_catalog(Link& link, const TableDescription& table,
                                              const std::vector<std::string>& columns) {
  std::vector<std::string> literals;
  for (const std::string& column : columns) literals.push_back(in_quotes(column, '\''));
  const std::string query = fmt::format(
      fmt::runtime(sql::logged_table), fmt::arg("table", in_quotes(table.table, '\'')),
      fmt::arg("columns", fmt::to_string(fmt::join(literals, ", "))), fmt::arg("version", version_sql("oids")));
  CO_TRY(const std::vector<TextRow> rows, co_await link.query_rows(query));
  parts_.clear();
  names_.clear();
  steady_columns_.clear();
  bool is_allowed = false;
  for (const TextRow& row : rows) {
    if (row.size() != 4) break;
    if (row[0] != "allowed") {
      (row[0] == "part" ? parts_ : row[0] == "steady" ? steady_columns_ : names_).push_back(row[1]);
      continue;
    }
    is_allowed = row[1] == "true";
    oids_ = row[2];
    version_ = row[3];
  }
  if (!is_allowed) co_return fail(ErrorCode::invalid_argument, "permission denied for table {}", table.table);
  if (names_.size() != columns.size()) co_return fail(ErrorCode::internal, "{} has ambiguous columns", table.table);
  co_return Status();
}

std::vector<uint64_t> PostgresLoggedTable::partitions() const {
  std::vector<uint64_t> hashes;
  for (const std::string& part : parts_)
    if (parts_.size() > 1) hashes.push_back(xxh3(part));
  std::ranges::sort(hashes);
  return hashes;
}

bool PostgresLoggedTable::had_partition(std::string_view name) const {
  return !former_partitions.empty() && std::ranges::binary_search(former_partitions, xxh3(name));
}

bool PostgresLoggedTable::resembles_partition(const DecodedLine& line) const {
  return std::ranges::all_of(source_->shape().columns, [&](const FeedShape::Column& column) {
    return line.columns.contains(column.name + '[') || line.columns.contains(in_quotes(column.name, '"') + '[');
  });
}

LoggedRow PostgresLoggedTable::row_of(const DecodedRow& row) const {
  LoggedRow logged;
  for (size_t place = 0; place < is_padded_.size(); ++place) {
    std::optional<std::string>& value = logged.values.emplace_back(row[place].text);
    if (value && is_padded_[place]) value->resize(value->find_last_not_of(' ') + 1);
    if (!row[place].is_given) logged.omitted.push_back(place);
  }
  const std::optional<Bytes> key = key_of(std::span(row).subspan(is_padded_.size()));
  if (has_key_ && key) logged.key = key_tag_ + *key;
  return logged;
}

/// The log has the names that the columns had at the change. A new row has all columns in their order.
DecodedRows PostgresLoggedTable::rows_by_former_names(const DecodedLine& line, LoggedChange& change) const {
  const std::vector<std::string_view> logged = names_in(line.columns);
  const auto is_unknown = [this](std::string_view name) { return !contains(all_columns_, name); };
  const bool keeps_places = line.action != DecodedLine::Action::remove && parts_.size() == 1;
  std::vector<std::string> names = names_;
  for (size_t asked = 0; asked < names.size(); ++asked) {
    std::string& name = names[asked];
    if (name.empty() || contains(logged, name)) continue;
    const auto place = static_cast<size_t>(std::ranges::find(steady_columns_, name) - steady_columns_.begin());
    const bool has_place = keeps_places && place < steady_columns_.size();
    if (!has_place && std::ranges::any_of(logged, is_unknown)) change.doubtful.push_back(asked);
    if (has_place && place < logged.size() && is_unknown(logged[place])) name = logged[place];
  }
  return rows_in(line.columns, names, change.is_cut);
}

LoggedChange::Kind PostgresLoggedTable::truncation_in(const DecodedLine& line) const {
  return contains(line.truncated, name_) ? LoggedChange::Kind::truncate : LoggedChange::Kind::truncate_partition;
}

LoggedChange PostgresLoggedTable::change_in(const DecodedLine& line, bool is_cut) const {
  LoggedChange change{.is_cut = is_cut};
  DecodedRows rows =
      use_ == Use::changes && was_altered ? rows_by_former_names(line, change) : rows_in(line.columns, names_, is_cut);
  if (line.action == DecodedLine::Action::remove) {
    change.kind = LoggedChange::Kind::remove;
    change.before = row_of(rows.row);
    return change;
  }
  if (line.action == DecodedLine::Action::update) change.kind = LoggedChange::Kind::update;
  if (rows.old) change.before = row_of(*rows.old);
  for (size_t place = 0; rows.old && !is_cut && place < names_.size(); ++place)
    if (!rows.row[place].is_given) rows.row[place] = (*rows.old)[place];
  change.after = row_of(rows.row);
  return change;
}

}  // namespace asterism::databases
