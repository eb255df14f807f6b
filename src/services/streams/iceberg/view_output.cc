#include "services/streams/iceberg/view_output.h"

#include "services/streams/flow/topic_sink.h"
#include "services/streams/iceberg/columns.h"
#include "services/streams/iceberg/table_write.h"
#include "services/streams/parquet/duck_types.h"
#include "services/streams/types/array.h"

namespace asterism::streams::iceberg {

namespace {

bool fits_parquet(Type type, const Value& value) {
  if (is_null(value)) return true;
  if (is_array(type))
    return std::ranges::all_of(elements_of(value),
                               [&](const Value& each) { return fits_parquet(element_of(type), each); });
  if (type == Type::numeric) return !std::get<Numeric>(value).is_nan();
  return !is_timestamp(type) || parquet::duckdb_time(type, std::get<int64_t>(value));
}

/// By column of the view.
SqlResult<std::vector<size_t>> places_in_table(const Relation& table, const Relation& view) {
  std::vector<size_t> places;
  for (const Column& column : view.columns) {
    const auto found = std::ranges::find(table.columns, column.name, &Column::name);
    if (found == table.columns.end() || found->is_hidden || found->type != column.type ||
        (found->limit && found->limit != column.limit))
      return sql_error(sqlstate::datatype_mismatch, "table {} has no column \"{}\" of the view's type {} and its limit",
                       table.name, column.name, name_of(column.type));
    places.push_back(static_cast<size_t>(found - table.columns.begin()));
  }
  return places;
}

/// Empty if the table can have the row.
std::string_view unfit_column(const Relation& table, const Row& row) {
  for (size_t place = 0; place < row.size(); ++place) {
    const Column& column = table.columns[place];
    if ((column.not_null && is_null(row[place])) || !fits_parquet(column.type, row[place])) return column.name;
  }
  return "";
}

}  // namespace

SqlStatus check_takes_view(const Relation& table, const Relation& view) {
  TRY_STATUS(places_in_table(table, view));
  return {};
}

Task<SqlStatus> write_view_output(Tables& tables, std::shared_ptr<const Entry> table, VersionPtr version,
                                  const Entry& view, std::vector<proto::Outgoing> entries, proto::SinkState& state) {
  constexpr size_t output_rows_per_turn = 512;
  CO_TRY_STATUS(check_writable(version->metadata));
  CO_TRY(const std::vector<size_t> places, places_in_table(*table->relation, *view.relation));
  const std::string name = fmt::format("asterism.view.{:016x}", writer_in_use(view.definition.sink(), state));
  const std::string before = property(version->metadata, name);
  TableWrite write(tables, table, version);
  write.set_position({.name = name, .before = before, .after = std::to_string(state.next_entry() + entries.size())});
  const uint64_t first_unwritten = std::strtoull(before.c_str(), nullptr, 10);
  size_t rows = 0;
  for (uint64_t number = state.next_entry(); const proto::Outgoing& entry : entries) {
    const bool is_written = number++ < first_unwritten;
    for (const proto::Outgoing::Record& record : entry.records()) {
      if (++rows % output_rows_per_turn == 0) co_await yield_now();
      ByteReader in(record.value());
      CO_TRY(Row values, read_row(in));
      Row row(table->relation->columns.size());
      for (size_t place = 0; place < std::min(values.size(), places.size()); ++place)
        row[places[place]] = std::move(values[place]);
      if (const std::string_view unfit = unfit_column(*table->relation, row); !unfit.empty()) {
        state.set_refused_records(state.refused_records() + 1);
        state.set_latest_refusal(fmt::format("a row with a value that column \"{}\" cannot have", unfit));
      } else if (!is_written) {
        write.add(row);
      }
    }
  }
  co_return co_await write.commit();
}

}  // namespace asterism::streams::iceberg
