// Computes one piece of a scan. DuckDB does what translate() allows, and our operators do the rest.
#include <fmt/ranges.h>

#include <ranges>

#include "engine/runtime/real/core.h"
#include "services/streams/cli/worker/jobs.h"
#include "services/streams/cli/worker/lent_files.h"
#include "services/streams/cli/worker/vectors.h"
#include "services/streams/dataflow/answer.h"
#include "services/streams/flow/row_list.h"
#include "services/streams/functions/key_bits.h"
#include "services/streams/parquet/messages.h"
#include "services/streams/parquet/translation.h"
#include "services/streams/sql/terms.h"
#include "services/streams/types/array.h"

namespace asterism::streams::parquet {

namespace {

/// A piece ends at the first of these, so that other queries get their turns.
constexpr uint64_t piece_bytes_wanted = 4 << 20, piece_rows_max = 16 << 20;
constexpr Duration piece_time_wanted = 2s;
/// Our operators take rows in batches, and make partial groups of each. The first is small, since rows may be slow.
constexpr size_t first_batch_memory = 32 << 10, batch_memory_max = 4 << 20;

/// Translation::key_bits of the running scan.
std::vector<BytesView> scanned_key_bits;

/// has_key_bit(BIGINT, BIGINT) for DuckDB. A null key yields false, which a condition cannot tell from null.
void test_key_bits(Handle, Handle chunk, Handle output) {
  const uint64_t count = duck.data_chunk_get_size(chunk);
  if (count == 0) return;
  const Handle of_keys = duck.data_chunk_get_vector(chunk, 0);
  const auto* keys = static_cast<const int64_t*>(duck.vector_get_data(of_keys));
  const uint64_t* validity = duck.vector_get_validity(of_keys);
  const auto* number = static_cast<const uint64_t*>(duck.vector_get_data(duck.data_chunk_get_vector(chunk, 1)));
  const BytesView bits = scanned_key_bits.at(*number);
  auto* results = static_cast<bool*>(duck.vector_get_data(output));
  for (size_t at = 0; at < count; ++at)
    results[at] = (validity == nullptr || (validity[at / 64] >> at % 64 & 1) != 0) && has_key_bit(keys[at], bits);
}

SqlResult<std::vector<Row>> all_rows(const DuckDb& database, const std::string& sql, std::vector<DuckType> types) {
  TRY(const auto result, database.run(sql));
  std::vector<Row> rows;
  while (true) {
    TRY(const Handle chunk, result->next_chunk());
    if (chunk == nullptr) return rows;
    TRY(std::vector<Row> more, rows_of_chunk(chunk, types));
    std::ranges::move(more, std::back_inserter(rows));
  }
}

/// Parquet's statistics leave NaN out, which is the greatest float here.
std::string input_table() {
  return fmt::format("read_parquet('{}', hive_partitioning = false, can_have_nan = true)", input_path());
}

/// Each has its name, and DuckDB's name of its type.
SqlResult<std::vector<Row>> input_columns(const DuckDb& database) {
  return all_rows(database, "DESCRIBE SELECT * FROM " + input_table(), {{.type = Type::text}, {.type = Type::text}});
}

std::vector<wire::Column> columns_of_file(const std::vector<Row>& described) {
  std::vector<wire::Column> columns;
  for (const Row& row : described)
    columns.push_back(column_of_file(std::get<std::string>(row[0]), std::get<std::string>(row[1])));
  return columns;
}

/// The places of the file's columns, by their field ids.
SqlResult<std::map<int64_t, size_t>> input_fields(const DuckDb& database) {
  const std::string sql = fmt::format(
      "SELECT CAST(coalesce(num_children, 0) AS BIGINT), CAST(field_id AS BIGINT) FROM parquet_schema('{}')",
      input_path());
  TRY(const std::vector<Row> tree, all_rows(database, sql, {{.type = Type::int8}, {.type = Type::int8}}));
  std::map<int64_t, size_t> places;
  // The root comes first, and each element before those within it.
  for (size_t at = 1; at < tree.size();) {
    if (is_null(tree[at][1]) || !places.emplace(std::get<int64_t>(tree[at][1]), places.size()).second)
      return sql_error(sqlstate::feature_not_supported, "a file without distinct field ids is not supported");
    for (int64_t left = 1; left > 0 && at < tree.size(); ++at) left += std::get<int64_t>(tree[at][0]) - 1;
  }
  return places;
}

/// Fails for a file with timestamps in nanoseconds, of which a scan keeps only the microseconds.
SqlStatus check_no_nanoseconds(const DuckDb& database) {
  const std::string sql = fmt::format(
      "SELECT name FROM parquet_schema('{}') WHERE type = 'INT96' OR logical_type LIKE '%NanoSeconds%'", input_path());
  TRY(const std::vector<Row> found, all_rows(database, sql, {{.type = Type::text}}));
  if (found.empty()) return {};
  SqlError error(sqlstate::feature_not_supported,
                 fmt::format("column \"{}\" has nanoseconds, which would be lost if SQL wrote the file again",
                             std::get<std::string>(found[0][0])));
  error.hint = "Write the file's rows again with microseconds, as Iceberg's format version 2 demands.";
  return std::unexpected(std::move(error));
}

/// The type in which a scan fetches the file's column for this column of an Iceberg table.
SqlResult<DuckType> type_for_iceberg(DuckType stored, const Column& column) {
  // Iceberg's strings are read as they are, also where Parquet marks them as JSON.
  if (element_of(stored.type) == Type::jsonb) stored.type = is_array(stored.type) ? array_of(Type::text) : Type::text;
  if (fits_iceberg_column(stored, column)) return stored;
  SqlError error(
      sqlstate::datatype_mismatch,
      fmt::format("column \"{}\" has the type {} in the file, which Iceberg cannot promote to the table's {}",
                  column.name, stored.name(), name_of(column.type)));
  error.hint = "Give the table its earlier schema back, or drop the column.";
  return std::unexpected(std::move(error));
}

/// The value of an Iceberg table's column that the file lacks.
SqlResult<Value> absent_value(const wire::Column& column) {
  if (!column.initial_default().empty()) {
    ByteReader in(column.initial_default());
    TRY(Row row, read_row(in));
    if (row.size() == 1) return std::move(row[0]);
  }
  if (!column.must_be_there()) return Null();
  return sql_error(sqlstate::feature_not_supported,
                   "the file lacks the column \"{}\", which is required, is a field of the file's partition, or has an "
                   "initial-default that SQL cannot read",
                   column.name());
}

/// What a table's column has where the file's column, at `place` of a fetched row, has the type `stored`.
Expression converted_column(size_t place, const DuckType& stored, const Column& column) {
  Expression value = sql::column_at(place, stored.type);
  if (stored.type != column.type)
    value = sql::call_of(*find_cast(stored.type, column.type, CastContext::explicit_cast), {value});
  if (!column.limit || (stored.type == column.type && stored.decimal == *column.limit)) return value;
  value = sql::compound(Expression::Kind::fit, column.type, sql::list_of(std::move(value)));
  value.limit = *column.limit;
  return value;
}

class PieceScan {
 public:
  PieceScan(const DuckDb& database, const wire::Job& job) : database_(database), job_(job) {}

  SqlResult<wire::Piece> run() {
    TRY(plan_, decode_plan(job_.scan().plan()));
    TRY_STATUS(find_rows());
    if (first_ >= end_) return wire::Piece();
    if (job_.scan().is_for_rewrite()) TRY_STATUS(check_no_nanoseconds(database_));
    TRY_STATUS(match_columns());
    Translation translation = translate(plan_, terms_);
    if (has_exception(translation)) translation = {};
    scanned_key_bits = translation.key_bits;
    if (!translation.groups.empty() && job_.scan().deleted_rows().empty())
      if (std::optional<wire::Piece> piece = aggregate(translation)) return std::move(*piece);
    SqlResult<wire::Piece> piece = translation.outputs.empty() ? compute(translation.conditions) : project(translation);
    // The error may be DuckDB's alone, as where a decimal outgrows its digits.
    if (!piece && (!translation.conditions.empty() || !translation.outputs.empty())) return compute({});
    return piece;
  }

 private:
  /// A row group belongs to the scan in whose bytes it begins. None begins before an earlier one, or behind the file.
  SqlStatus find_rows() {
    const wire::Scan& scan = job_.scan();
    const bool is_whole = scan.from_byte() == 0 && scan.to_byte() == job_.file_bytes();
    const std::string groups_sql = fmt::format(
        "SELECT CAST(min(row_group_num_rows) AS BIGINT), CAST(coalesce(min(data_page_offset), 0) AS BIGINT) FROM "
        "parquet_metadata('{}') GROUP BY row_group_id ORDER BY row_group_id",
        input_path());
    const std::string whole_sql =
        fmt::format("SELECT CAST(count(*) AS BIGINT), CAST(0 AS BIGINT) FROM {}", input_table());
    TRY(const std::vector<Row> groups,
        all_rows(database_, is_whole ? whole_sql : groups_sql, {{.type = Type::int8}, {.type = Type::int8}}));
    uint64_t begins = 0;
    for (const Row& group : groups) {
      const auto rows = static_cast<uint64_t>(std::get<int64_t>(group[0]));
      begins = std::clamp(static_cast<uint64_t>(std::get<int64_t>(group[1])), begins, job_.file_bytes() - 1);
      if (begins < scan.from_byte()) first_ += rows;
      if (begins < scan.to_byte()) end_ += rows;
    }
    first_ = std::max(first_, scan.next_row());
    if (scan.has_end_row()) end_ = std::min(end_, scan.end_row());
    return {};
  }

  /// None for a column that was added after the file was written.
  SqlResult<std::optional<size_t>> place_in_file(const std::vector<wire::Column>& of_file, const wire::Column& column) {
    if (!column.has_field_id()) return find_column(of_file, column.name());
    if (fields_.empty()) {
      TRY(fields_, input_fields(database_));
    }
    if (fields_.size() != of_file.size()) return sql_error(sqlstate::data_corrupted, "its schema is malformed");
    if (fields_.contains(column.field_id())) return fields_.at(column.field_id());
    return std::nullopt;
  }

  SqlStatus match_columns() {
    TRY(const std::vector<Row> described, input_columns(database_));
    const std::vector<wire::Column> of_file = columns_of_file(described);
    file_width_ = of_file.size();
    ByteReader folder_bytes(job_.scan().folder_values());
    TRY(const Row folder_values, read_row(folder_bytes));
    const auto& folder_columns = job_.scan().folder_columns();
    for (int place = 0; place < job_.columns_size(); ++place) {
      TRY(const Column column, from_wire(job_.columns(place)));
      values_.push_back(sql::constant(column.type));
      terms_.emplace_back();
      if (!plan_.inputs[0].needed[static_cast<size_t>(place)]) continue;
      if (const auto folder = std::ranges::find(folder_columns, place); folder != folder_columns.end()) {
        values_.back().value = folder_values[static_cast<size_t>(folder - folder_columns.begin())];
        terms_.back() = constant_term(column.type, values_.back().value);
        continue;
      }
      if (job_.columns(place).field_id() == position_field_id) {
        values_.back() = sql::column_at(0, Type::int8);
        terms_.back() = fetched_[0];
        continue;
      }
      TRY(const std::optional<size_t> found, place_in_file(of_file, job_.columns(place)));
      if (!found) {
        TRY(values_.back().value, absent_value(job_.columns(place)));
        continue;
      }
      TRY_STATUS(check_readable(of_file[*found], column.type));
      DuckType stored = type_in_file(of_file[*found]);
      if (job_.columns(place).has_field_id()) {
        TRY(stored, type_for_iceberg(stored, column));
      }
      values_.back() = converted_column(fetched_.size(), stored, column);
      fetched_.push_back({.sql = fmt::format("CAST(c{} AS {})", *found, stored.name()), .type = stored});
      // DuckDB might compare nanoseconds before it drops them.
      const bool loses_digits = std::get<std::string>(described[*found][1]).ends_with("_NS");
      if (values_.back().kind == Expression::Kind::column && !loses_digits) terms_.back() = fetched_.back();
    }
    return {};
  }

  SqlResult<std::unique_ptr<DuckResult>> select(const std::vector<Term>& outputs, uint64_t end,
                                                const std::vector<std::string>& conditions, size_t keys) const {
    std::string sql = fmt::format("SELECT {} FROM {} AS file(c{}) WHERE file_row_number >= {} AND file_row_number < {}",
                                  fmt::join(outputs | std::views::transform(&Term::sql), ", "), input_table(),
                                  fmt::join(sql::places_from(0, file_width_), ", c"), first_, end);
    for (const std::string& condition : conditions) sql += " AND " + condition;
    if (keys > 0) sql += fmt::format(" GROUP BY {}", fmt::join(sql::places_from(1, keys), ", "));
    return database_.run(sql);
  }

  /// The statistics of the row groups usually tell.
  bool has_exception(const Translation& translation) const {
    return std::ranges::any_of(translation.exceptions, [&](const std::string& exception) {
      const auto result = select({fetched_[0]}, end_, {exception}, 0);
      return !result || (*result)->next_chunk() != Handle();
    });
  }

  static std::vector<DuckType> types_of_terms(const std::vector<Term>& terms) {
    std::vector<DuckType> types;
    for (const Term& term : terms) types.push_back(term.type);
    return types;
  }

  static void append_rows(std::span<const Row> rows, wire::Piece& piece) {
    for (const Row& row : rows) append_change(1, row, *piece.mutable_rows());
  }

  void end_piece(wire::Piece& piece, uint64_t next_row) const {
    piece.set_rows_covered(next_row - first_);
    if (next_row < end_) piece.set_next_row(next_row);
  }

  /// Errors also: out_of_memory, if the groups are more than a piece.
  SqlResult<wire::Piece> aggregate_rows(const Translation& translation, uint64_t end) const {
    TRY(const auto result, select(translation.groups, end, translation.conditions, translation.keys));
    wire::Piece piece;
    while (piece.rows().size() <= piece_bytes_wanted) {
      TRY(const Handle chunk, result->next_chunk());
      if (chunk == nullptr) return piece;
      TRY(const std::vector<Row> groups, rows_of_chunk(chunk, types_of_terms(translation.groups)));
      append_rows(groups, piece);
    }
    return sql_error(sqlstate::out_of_memory, "too many groups");
  }

  /// None if DuckDB fails. Our operators then find the result, or the error in our words.
  std::optional<wire::Piece> aggregate(const Translation& translation) const {
    const uint64_t rows_max = job_.scan().rows_max() != 0 ? job_.scan().rows_max() : piece_rows_max;
    for (uint64_t rows = std::min(rows_max, end_ - first_);; rows /= 4) {
      SqlResult<wire::Piece> piece = aggregate_rows(translation, first_ + rows);
      if (!piece && piece.error().state == sqlstate::out_of_memory && rows > chunk_rows_max) continue;
      if (!piece) return std::nullopt;
      end_piece(*piece, first_ + rows);
      piece->set_rows_max(rows);
      piece->set_duckdb_work(wire::Piece::AGGREGATED);
      return std::move(*piece);
    }
  }

  SqlResult<wire::Piece> project(const Translation& translation) const {
    const uint64_t end = std::min(end_, first_ + piece_rows_max);
    std::vector<Term> terms = translation.outputs;
    terms.push_back(fetched_[0]);
    TRY(const auto result, select(terms, end, translation.conditions, 0));
    wire::Piece piece;
    piece.set_duckdb_work(translation.conditions.empty() ? wire::Piece::DECODED : wire::Piece::FILTERED);
    uint64_t next_row = first_;
    while (piece.rows().size() < piece_bytes_wanted) {
      TRY(const Handle chunk, result->next_chunk());
      if (chunk == nullptr) {
        next_row = end;
        break;
      }
      TRY(std::vector<Row> rows, rows_of_chunk(chunk, types_of_terms(terms)));
      for (Row& row : rows) {
        const auto number = static_cast<uint64_t>(std::get<int64_t>(row.back()));
        if (number < next_row) return sql_error(sqlstate::data_corrupted, "its rows are out of order");
        next_row = number + 1;
        row.pop_back();
        if (!is_deleted(job_.scan().deleted_rows(), number)) append_rows({&row, 1}, piece);
        if (piece.rows().size() >= piece_bytes_wanted) break;
      }
    }
    end_piece(piece, next_row);
    return piece;
  }

  SqlStatus run_plan(const Changes& batch, wire::Piece& piece) const {
    Answer answer(plan_, {.visible_columns = plan_.operators.back().types.size(), .inputs_only_append = true});
    TRY_STATUS(answer.add(0, batch, true));
    TRY_STATUS(answer.finish());
    append_rows(answer.take(SIZE_MAX), piece);
    return answer.status();
  }

  SqlResult<Change> table_row(const Row& fetched) const {
    Change change;
    change.row.reserve(values_.size());
    for (const Expression& value : values_) {
      TRY(change.row.emplace_back(), evaluate(value, fetched));
    }
    return change;
  }

  SqlResult<wire::Piece> compute(const std::vector<std::string>& conditions) const {
    const uint64_t end = std::min(end_, first_ + piece_rows_max);
    TRY(const auto result, select(fetched_, end, conditions, 0));
    wire::Piece piece;
    piece.set_duckdb_work(conditions.empty() ? wire::Piece::DECODED : wire::Piece::FILTERED);
    Changes batch;
    uint64_t next_row = first_;
    size_t batch_memory = 0, batch_memory_wanted = first_batch_memory;
    const Instant until = RealClock().now() + piece_time_wanted;
    while (true) {
      TRY(const Handle chunk, result->next_chunk());
      if (chunk == nullptr) break;
      TRY(const std::vector<Row> rows, rows_of_chunk(chunk, types_of_terms(fetched_)));
      for (const Row& row : rows) {
        const auto number = static_cast<uint64_t>(std::get<int64_t>(row[0]));
        if (number < next_row) return sql_error(sqlstate::data_corrupted, "its rows are out of order");
        next_row = number + 1;
        if (is_deleted(job_.scan().deleted_rows(), number)) continue;
        TRY(batch.emplace_back(), table_row(row));
        batch_memory += memory_of(batch.back().row);
        if (batch_memory < batch_memory_wanted) continue;
        batch_memory_wanted = std::min(2 * batch_memory_wanted, batch_memory_max);
        batch_memory = 0;
        TRY_STATUS(run_plan(std::exchange(batch, {}), piece));
        if (piece.rows().size() < piece_bytes_wanted && RealClock().now() < until) continue;
        end_piece(piece, next_row);
        return piece;
      }
    }
    TRY_STATUS(run_plan(batch, piece));
    end_piece(piece, end);
    return piece;
  }

  const DuckDb& database_;
  const wire::Job& job_;
  Plan plan_;
  uint64_t first_ = 0, end_ = 0;  // the rows that are left of the scan
  size_t file_width_ = 0;
  std::map<int64_t, size_t> fields_;  // of input_fields()
  std::vector<Term> fetched_{{.sql = "file_row_number", .type = {.type = Type::int8}}};
  // By column of the table.
  std::vector<Expression> values_;  // of a fetched row
  Terms terms_;
};

}  // namespace

Status prepare_scanning(const DuckDb& database) {
  constexpr int boolean_type = 1, bigint_type = 5;  // of duckdb_type
  const Handle function = duck.create_scalar_function(), bigint = duck.create_logical_type(bigint_type);
  duck.scalar_function_set_name(function, "has_key_bit");
  duck.scalar_function_add_parameter(function, bigint);
  duck.scalar_function_add_parameter(function, bigint);
  duck.scalar_function_set_return_type(function, duck.create_logical_type(boolean_type));
  duck.scalar_function_set_function(function, test_key_bits);
  if (duck.register_scalar_function(database.connection, function) == 0) return {};
  return fail(ErrorCode::unsupported, "DuckDB's library takes no scalar function");
}

SqlResult<std::vector<wire::Column>> describe_input(const DuckDb& database) {
  TRY(const std::vector<Row> described, input_columns(database));
  return columns_of_file(described);
}

SqlResult<wire::Piece> scan_input(const DuckDb& database, const wire::Job& job) {
  return PieceScan(database, job).run();
}

}  // namespace asterism::streams::parquet
