#include "services/databases/feed/table_sink.h"

#include <fmt/ranges.h>

namespace asterism::databases {

namespace {

/// Each name in double quotes, within the pattern's {0}.
std::string each_as(std::string_view pattern, const std::vector<std::string>& names) {
  std::vector<std::string> parts;
  for (const std::string& name : names) parts.push_back(fmt::format(fmt::runtime(pattern), in_quotes(name, '"')));
  return fmt::format("{}", fmt::join(parts, ", "));
}

class PostgresSink final : public FeedSink {
 public:
  PostgresSink(Target target, const TableDescription& table, std::shared_ptr<SessionPool> sessions)
      : target_(std::move(target)),
        table_(table.table),
        comparisons_(table.comparisons),
        counts_(table.schema + ".asterism_sinks"),
        sessions_(std::move(sessions)) {}

  /// It writes no row, and fails where a write would for want of a permission or a constraint.
  Task<Status> prepare() {
    return sessions_->use([this](Link& link) -> Task<Result<bool>> {
      CO_TRY(const TextRow found,
             co_await link.query(fmt::format("SELECT to_regclass({})", in_quotes(counts_, '\'')), 1));
      const std::string creation =
          fmt::format("CREATE TABLE IF NOT EXISTS {} (writer bigint PRIMARY KEY, rows bigint NOT NULL);", counts_);
      CO_TRY_STATUS(co_await link.query((found[0].empty() ? creation : "") + statements_for(0, {})));
      co_return true;
    });
  }

  Task<Status> write(uint64_t first, std::vector<Row> rows) override {
    co_return co_await sessions_->use([&](Link& link) -> Task<Result<bool>> {
      CO_TRY_STATUS(co_await link.query(statements_for(first, rows)));
      co_return true;
    });
  }

 private:
  /// One transaction. Its first statement locks the writer's count.
  std::string statements_for(uint64_t first, const std::vector<Row>& rows) const {
    const auto writer = static_cast<int64_t>(target_.writer >> 1);
    const uint64_t end = first + rows.size();
    const std::string count = fmt::format("(SELECT rows FROM {} WHERE writer = {})", counts_, writer);
    return fmt::format(
        "INSERT INTO {0} AS s VALUES ({1}, 0) ON CONFLICT (writer) DO UPDATE SET rows = s.rows; {2}; "
        "UPDATE {0} SET rows = greatest(rows, {3}) WHERE writer = {1}",
        counts_, writer,
        target_.key.empty() ? appending(rows, fmt::format("{} + given.n > {}", first, count))
                            : replacing(rows, fmt::format("{} > {}", end, count)),
        end);
  }

  /// The relation `r` of the objects' values, beside `e` with their numbers from 1 on.
  std::string records_of(const std::vector<BytesView>& objects) const {
    return fmt::format("json_array_elements({}) WITH ORDINALITY e (value, n), {}",
                       in_quotes(fmt::format("[{}]", fmt::join(objects, ",")), '\''), record_reader());
  }

  std::string record_reader() const {
    std::vector<std::string> typed;
    bool needs_base_types = false;
    for (const std::string& name : target_.columns) {
      const TableDescription::Comparison& column = comparisons_.at(name);
      typed.push_back(fmt::format("{} {}", column.name, column.type));
      // PostgreSQL reads no JSON into a domain over such a type, as aclitem is one.
      needs_base_types |= column.is_domain && !column.has_binary_input;
    }
    if (needs_base_types) return fmt::format("json_to_record(e.value) r ({})", fmt::join(typed, ", "));
    // A row of nulls stands for the members that an object lacks, because no domain's constraint is checked on it.
    return fmt::format("json_populate_record(ROW((NULL::{0}).*)::{0}, e.value) r", table_);
  }

  /// The columns' values in records_of().
  std::vector<std::string> values_of(const std::vector<std::string>& columns) const {
    std::vector<std::string> values;
    for (const std::string& name : columns) {
      const auto type = target_.text_types.find(name);
      if (type == target_.text_types.end())
        values.push_back("r." + in_quotes(name, '"'));
      else
        values.push_back(fmt::format("(e.value -> '' ->> {})::{}", in_quotes(name, '\''), type->second));
    }
    return values;
  }

  /// The relation `given`, with the objects' numbers `n` and the columns' values c0, c1 and so on. With `is_last`, of
  /// the objects whose keys the table holds equal it has only the last.
  std::string given(const std::vector<BytesView>& objects, const std::vector<std::string>& columns,
                    bool is_last) const {
    std::vector<std::string> named = values_of(columns);
    for (size_t i = 0; i < named.size(); ++i) named[i] += fmt::format(" AS c{}", i);
    const std::string select = fmt::format("e.n, {} FROM {}", fmt::join(named, ", "), records_of(objects));
    if (!is_last) return fmt::format("(SELECT {}) given", select);
    std::vector<std::string> key = values_of(target_.key);
    for (size_t i = 0; i < key.size(); ++i) key[i] = comparable(target_.key[i], key[i]);
    return fmt::format("(SELECT DISTINCT ON ({0}) {1} ORDER BY {0}, e.n DESC) given", fmt::join(key, ", "), select);
  }

  /// A value that has come as json has no equality.
  std::string comparable(const std::string& column, const std::string& value) const {
    const auto type = target_.text_types.find(column);
    if (type == target_.text_types.end()) return comparisons_.at(column).operand(value);
    return fmt::format("({})::{}", value, type->second.ends_with("[]") ? "jsonb[]" : "jsonb");
  }

  std::string insertion(std::string_view relation, std::string_view condition) const {
    std::vector<std::string> values;
    for (size_t i = 0; i < target_.columns.size(); ++i) values.push_back(fmt::format("c{}", i));
    return fmt::format("INSERT INTO {} ({}) OVERRIDING SYSTEM VALUE SELECT {} FROM {} WHERE {} ORDER BY given.n",
                       table_, each_as("{0}", target_.columns), fmt::join(values, ", "), relation, condition);
  }

  std::string appending(const std::vector<Row>& rows, std::string_view is_new) const {
    std::vector<BytesView> objects;
    for (const Row& row : rows) objects.emplace_back(*row.value);
    return insertion(given(objects, target_.columns, false), is_new);
  }

  /// Only the last row of each key counts, so it does no harm that the table has had some of the rows. PostgreSQL
  /// finds that row, because keys may be equal that are spelled differently.
  std::string replacing(const std::vector<Row>& rows, std::string_view has_new) const {
    std::map<BytesView, const Row*> last;
    for (const Row& row : rows) last[row.key] = &row;
    std::vector<BytesView> keys, objects;
    std::string kinds;
    for (const Row& row : rows) {
      if (last.at(row.key) != &row) continue;
      keys.emplace_back(row.key);
      objects.emplace_back(row.value ? *row.value : row.key);
      kinds += row.value ? '+' : '-';
    }
    const auto is_kind = [&](char kind) {
      return fmt::format("get_byte('{}', given.n::int - 1) = ascii('{}') AND {}", kinds, kind, has_new);
    };
    std::vector<std::string> tests;
    for (const std::string& name : target_.key) {
      const TableDescription::Comparison& column = comparisons_.at(name);
      tests.push_back(fmt::format("{} {} {}", column.operand("t." + column.name), column.equal,
                                  comparable(name, fmt::format("given.c{}", tests.size()))));
    }
    // Without rows it still checks the permission to delete.
    if (!kinds.contains('-')) keys.clear();
    return fmt::format("DELETE FROM {} t USING {} WHERE {} AND {}; {} ON CONFLICT ({}) DO UPDATE SET {}", table_,
                       given(keys, target_.key, true), fmt::join(tests, " AND "), is_kind('-'),
                       insertion(given(objects, target_.columns, true), is_kind('+')), each_as("{0}", target_.key),
                       each_as("{0} = excluded.{0}", target_.columns));
  }

  const Target target_;
  const std::string table_;
  const decltype(TableDescription::comparisons) comparisons_;
  const std::string counts_;
  const std::shared_ptr<SessionPool> sessions_;
};

}  // namespace

Task<Result<std::unique_ptr<FeedSink>>> open_table_sink(std::shared_ptr<SessionPool> sessions,
                                                        FeedSink::Target target) {
  CO_TRY(const TableDescription table, co_await describe_table(*sessions, target.name));
  for (const std::string& column : target.columns)
    if (table.shape.column(column) == nullptr)
      co_return fail(ErrorCode::invalid_argument, "the table {} needs the column {}", table.table, column);
  auto sink = std::make_unique<PostgresSink>(std::move(target), table, std::move(sessions));
  CO_TRY_STATUS(co_await sink->prepare());
  co_return std::move(sink);
}

}  // namespace asterism::databases
