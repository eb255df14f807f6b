#include "services/streams/iceberg/bounds.h"

#include "services/streams/parquet/messages.h"
#include "services/streams/parquet/translation.h"
#include "services/streams/records/logical_values.h"
#include "services/streams/sql/terms.h"
#include "services/streams/types/array.h"
#include "services/streams/types/row_encoding.h"

namespace asterism::streams::iceberg {

namespace {

/// As Iceberg's own writers do, so that wide tables have small manifests.
constexpr size_t columns_with_ranges_max = 100;

bool counts_time(Type type) { return type == Type::date || is_timestamp(type); }

/// Floats get none, since readers disagree about NaN and -0.
std::optional<Bytes> bound_bytes(const Column& column, const Value& value) {
  if (is_null(value)) return std::nullopt;
  if (column.type == Type::text) return std::get<std::string>(value);
  if (column.type == Type::numeric) {
    const SqlResult<Bytes> bytes = decimal_bytes_of(std::get<Numeric>(value), 0, column.limit->scale, 0);
    return bytes ? std::optional(*bytes) : std::nullopt;
  }
  if (!is_integer(column.type) && !counts_time(column.type)) return std::nullopt;
  std::optional<int64_t> number = std::get<int64_t>(value);
  if (counts_time(column.type)) number = parquet::duckdb_time(column.type, *number);
  if (!number) return std::nullopt;
  Bytes bytes;
  ByteWriter(bytes).u64_le(static_cast<uint64_t>(*number));
  if (column.type != Type::int8 && !is_timestamp(column.type)) bytes.resize(sizeof(int32_t));
  return bytes;
}

/// Times stay counts from 1970. A bound may be older than a promotion of its field from int to long.
std::optional<Value> bound_value(const Column& column, const std::optional<Bytes>& bytes) {
  if (!bytes) return std::nullopt;
  if (column.type == Type::text) return *bytes;
  if (column.type == Type::numeric && !bytes->empty() && bytes->size() <= sizeof(Int128)) {
    const bool is_negative = static_cast<uint8_t>(bytes->front()) >= 0x80;
    Int128 mantissa = is_negative ? -1 : 0;
    for (const char byte : *bytes) mantissa = mantissa * 256 + static_cast<uint8_t>(byte);
    return Numeric::from_int128(mantissa, column.limit->scale);
  }
  if (!is_integer(column.type) && !counts_time(column.type)) return std::nullopt;
  if (bytes->size() == sizeof(int32_t)) return int64_t{load_little_endian<int32_t>(bytes->data())};
  if (bytes->size() == sizeof(int64_t)) return load_little_endian<int64_t>(bytes->data());
  return std::nullopt;
}

/// What a file's statistics tell of conditions.
class FileRanges {
 public:
  FileRanges(const Entry& table, const DataFile& file) : table_(table), file_(file) {}

  bool is_never_true(const Expression& condition) const {
    const auto never = [&](const Expression& part) { return is_never_true(part); };
    const std::vector<Expression>& arguments = condition.arguments;
    if (condition.kind == sql::Kind::all) return std::ranges::any_of(arguments, never);
    if (condition.kind == sql::Kind::any) return std::ranges::all_of(arguments, never);
    if (condition.kind == sql::Kind::is_null) return range_of(arguments[0]).nulls == 0;
    if (condition.kind == sql::Kind::negation && arguments[0].kind == sql::Kind::is_null)
      return range_of(arguments[0].arguments[0]).nulls == file_.rows;
    if (condition.kind == sql::Kind::is_in && arguments.size() <= compared_values_max)
      return std::ranges::all_of(std::span(arguments).subspan(1),
                                 [&](const Expression& value) { return never_compares(arguments[0], "=", value); });
    if (condition.kind != sql::Kind::call || arguments.size() != 2) return false;
    std::string mirrored(condition.function->name);
    for (char& sign : mirrored) sign = sign == '<' ? '>' : sign == '>' ? '<' : sign;
    return never_compares(arguments[0], condition.function->name, arguments[1]) ||
           never_compares(arguments[1], mirrored, arguments[0]);
  }

 private:
  /// This runs on the core.
  static constexpr size_t compared_values_max = 200;

  /// Null unless the value is a column's, perhaps as a wider integer.
  static const Expression* column_in(const Expression& value) {
    const bool is_widened = sql::is_call(value, "cast") && value.arguments.size() == 1 && is_integer(value.type) &&
                            is_integer(value.arguments[0].type);
    const Expression& inner = is_widened ? value.arguments[0] : value;
    return inner.kind == sql::Kind::column && !is_array(inner.type) ? &inner : nullptr;
  }

  const DataFile::Range& range_of(const Expression& value) const {
    static const DataFile::Range unknown;
    const Expression* column = column_in(value);
    if (column == nullptr) return unknown;
    const auto found = file_.ranges.find(table_.definition.source().field_ids(static_cast<int>(column->column)));
    return found == file_.ranges.end() ? unknown : found->second;
  }

  bool never_compares(const Expression& value, std::string_view sign, const Expression& constant) const {
    const bool has_same_type = value.type == constant.type || (is_integer(value.type) && is_integer(constant.type));
    if (constant.kind != sql::Kind::constant || is_null(constant.value) || !has_same_type ||
        column_in(value) == nullptr)
      return false;
    const Column& column = table_.relation->columns[column_in(value)->column];
    Value wanted = constant.value;
    if (counts_time(column.type)) {
      const std::optional<int64_t> time = parquet::duckdb_time(column.type, std::get<int64_t>(wanted));
      if (!time) return false;
      wanted = *time;
    }
    const std::optional<Value> lower = bound_value(column, range_of(value).lower);
    const std::optional<Value> upper = bound_value(column, range_of(value).upper);
    if (lower && (sign == "=" || sign == "<=") && compare(*lower, wanted) > 0) return true;
    if (upper && (sign == "=" || sign == ">=") && compare(*upper, wanted) < 0) return true;
    return (lower && sign == "<" && compare(*lower, wanted) >= 0) ||
           (upper && sign == ">" && compare(*upper, wanted) <= 0);
  }

  const Entry& table_;
  const DataFile& file_;
};

}  // namespace

Result<DataFile> written_file(const Entry& table, std::string location, const parquet::wire::Outcome& outcome) {
  DataFile file{.location = std::move(location),
                .rows = static_cast<int64_t>(outcome.rows_written()),
                .bytes = static_cast<int64_t>(outcome.bytes_written())};
  auto statistics = outcome.statistics().begin();
  for (size_t place = 0; place < table.relation->columns.size() && file.ranges.size() < columns_with_ranges_max;
       ++place) {
    const Column& column = table.relation->columns[place];
    if (column.is_hidden) continue;
    if (statistics == outcome.statistics().end()) return fail(ErrorCode::corrupt, "a written column has no statistics");
    const parquet::wire::Statistics& found = *statistics++;
    // Iceberg has statistics only of an array's elements.
    if (is_array(column.type)) continue;
    ByteReader in(found.bounds());
    TRY(Row bounds, read_row(in));
    bounds.resize(2);
    file.ranges[table.definition.source().field_ids(static_cast<int>(place))] = {
        .values = file.rows,
        .nulls = static_cast<int64_t>(found.nulls()),
        .lower = bound_bytes(column, bounds[0]),
        .upper = bound_bytes(column, bounds[1])};
  }
  return file;
}

bool excludes(const Plan& plan, const Entry& table, const DataFile& file) {
  const auto* map = plan.operators.size() > 1 ? std::get_if<op::Map>(&plan.operators[1].does) : nullptr;
  if (map == nullptr) return false;
  for (const Expression& condition : map->conditions) {
    if (parquet::can_raise_error(condition)) return false;
    if (FileRanges(table, file).is_never_true(condition)) return true;
  }
  return false;
}

}  // namespace asterism::streams::iceberg
