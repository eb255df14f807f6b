#include "services/databases/feed/table_sink.h"

#include <fmt/ranges.h>

namespace asterism::databases {

namespace {

/// Each name in double quotes, within the pattern's {0}.
std::string each_as(std::string_view pattern, const std::vector<std::string>& names,
                    std::string_view separator = ", ") {
  std::vector<std::string> parts;
  for (const std::string& name : names) parts.push_back(fmt::format(fmt::runtime(pattern), in_quotes(name, '"')));
  return fmt::format("{}", fmt::join(parts, separator));
}

class PostgresSink final : public FeedSink {
 public:
  PostgresSink(Target target, const TableDescription& table, std::shared_ptr<SessionPool> sessions)
      : target_(std::move(target)),
        table_(table.table),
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
        target_.key.empty() ? appending(rows, fmt::format("{} + e.n > {}", first, count))
                            : replacing(rows, fmt::format("{} > {}", end, count)),
        end);
  }

  /// The relation `r` of the objects' values, beside `e` with their numbers from 1 on.
  std::string records_of(const std::vector<BytesView>& objects) const {
    return fmt::format(
        "json_array_elements({}) WITH ORDINALITY e (value, n), json_populate_record(NULL::{}, e.value) r",
        in_quotes(fmt::format("[{}]", fmt::join(objects, ",")), '\''), table_);
  }

  std::string insertion(const std::vector<BytesView>& objects, std::string_view condition) const {
    return fmt::format("INSERT INTO {} ({}) OVERRIDING SYSTEM VALUE SELECT {} FROM {} WHERE {} ORDER BY e.n", table_,
                       each_as("{0}", target_.columns), each_as("r.{0}", target_.columns), records_of(objects),
                       condition);
  }

  std::string appending(const std::vector<Row>& rows, std::string_view is_new) const {
    std::vector<BytesView> objects;
    for (const Row& row : rows) objects.emplace_back(*row.value);
    return insertion(objects, is_new);
  }

  /// Only the last row of each key counts, so it does no harm that the table has had some of the rows.
  std::string replacing(const std::vector<Row>& rows, std::string_view has_new) const {
    std::map<BytesView, const Row*> last;
    for (const Row& row : rows) last[row.key] = &row;
    std::vector<BytesView> removed, put;
    for (const auto& [key, row] : last) row->value ? put.emplace_back(*row->value) : removed.emplace_back(key);
    return fmt::format("DELETE FROM {} t USING {} WHERE {} AND {}; {} ON CONFLICT ({}) DO UPDATE SET {}", table_,
                       records_of(removed), each_as("t.{0} = r.{0}", target_.key, " AND "), has_new,
                       insertion(put, has_new), each_as("{0}", target_.key),
                       each_as("{0} = excluded.{0}", target_.columns));
  }

  const Target target_;
  const std::string table_, counts_;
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
