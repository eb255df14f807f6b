#include "services/streams/iceberg/columns.h"

#include "engine/base/assert.h"
#include "engine/base/contains.h"
#include "services/streams/catalog/option_values.h"
#include "services/streams/iceberg/features.h"
#include "services/streams/parquet/duck_types.h"
#include "services/streams/parquet/messages.h"
#include "services/streams/types/array.h"
#include "services/streams/types/calendar.h"
#include "services/streams/types/formats.h"
#include "services/streams/types/row_encoding.h"

namespace asterism::streams::iceberg {

namespace {

/// A name stands first with the type that it is read as.
constexpr std::pair<std::string_view, Type> iceberg_type_names[] = {
    {"boolean", Type::boolean},        {"int", Type::int4},      {"int", Type::int2},    {"long", Type::int8},
    {"float", Type::float4},           {"double", Type::float8}, {"string", Type::text}, {"string", Type::jsonb},
    {"binary", Type::bytea},           {"uuid", Type::uuid},     {"date", Type::date},   {"timestamp", Type::timestamp},
    {"timestamptz", Type::timestamptz}};

const Columns& place_columns() {
  static const Columns columns{{.name = "_file", .type = Type::text, .is_hidden = true},
                               {.name = "_pos", .type = Type::int8, .is_hidden = true}};
  return columns;
}

bool is_decimal(TypeLimit limit) {
  return limit.length >= 1 && limit.length <= parquet::decimal_digits_max && limit.scale >= 0 &&
         limit.scale <= limit.length;
}

/// Of the column's values, or of their elements. Empty if Iceberg lacks it.
std::string scalar_type_name(const Column& column) {
  const Type element = element_of(column.type);
  if (element == Type::numeric && column.limit && is_decimal(*column.limit))
    return fmt::format("decimal({}, {})", column.limit->length, column.limit->scale);
  if (column.type == array_of(Type::jsonb)) return "";
  for (const auto& [name, type] : iceberg_type_names)
    if (type == element) return std::string(name);
  return "";
}

/// None if SQL lacks its type, or cannot name it.
std::optional<Column> column_of_field(const json::object& field) {
  const json::object& nested = object_member(field, "type");
  const bool is_list = exact_text_member(nested, "type") == "list";
  const std::string name = is_list ? exact_text_member(nested, "element") : exact_text_member(field, "type");
  Column column{.name = exact_text_member(field, "name"), .not_null = flag_member(field, "required")};
  if (column.name.size() > name_bytes_max || column.name.contains('\0') ||
      contains(place_columns(), column.name, &Column::name))
    return std::nullopt;
  const auto* named = std::ranges::find(iceberg_type_names, name, &std::pair<std::string_view, Type>::first);
  if (const std::optional<TypeLimit> limit = decimal_of(name); limit && is_decimal(*limit)) {
    column.type = Type::numeric;
    column.limit = limit;
  } else if (named != std::end(iceberg_type_names)) {
    column.type = named->second;
  } else if (name.starts_with("fixed[")) {
    column.type = Type::bytea;
  } else {
    return std::nullopt;
  }
  if (is_list) column.type = array_of(column.type);
  return column;
}

/// The column with the type of its field. Other writers may store any value of that type.
Column stored_column(Column column) {
  if (column.type == Type::jsonb) column.type = Type::text;
  if (element_of(column.type) == Type::int2) column.type = is_array(column.type) ? array_of(Type::int4) : Type::int4;
  return column;
}

/// Reads Iceberg's JSON form of a single value. None if it is malformed, or if the column cannot hold it exactly.
std::optional<Value> value_of_json(const Column& column, const json::value& given) {
  const Type type = column.type;
  const bool is_number = is_integer(type) || type == Type::float4 || type == Type::float8;
  if (is_array(type) || (type == Type::boolean ? !given.is_bool()
                         : is_number           ? !given.is_number()
                                               : !given.is_string()))
    return std::nullopt;
  const std::string text = given.is_string() ? std::string(given.get_string()) : json::serialize(given);
  SqlResult<Value> value = parse_text(type, type == Type::bytea ? "\\x" + text : text);
  if (!value) return std::nullopt;
  if (type != Type::numeric) return std::move(*value);
  const Numeric& number = std::get<Numeric>(*value);
  Numeric scaled = number.rounded(column.limit->scale);
  if (number.is_nan() || compare(scaled, number) != 0 || std::ssize(scaled.digits()) > column.limit->length)
    return std::nullopt;
  return Value(std::move(scaled));
}

/// The column's value in a data file that lacks its field. None if such a file cannot be read.
std::optional<Value> value_where_absent(const Column& column, const json::object& field) {
  const json::value* initial = field.if_contains(initial_default_member);
  if (initial != nullptr && !initial->is_null()) return value_of_json(column, *initial);
  return flag_member(field, "required") ? std::nullopt : std::optional(Value(Null()));
}

std::map<int64_t, const json::object*> fields_by_id(const Metadata& metadata) {
  std::map<int64_t, const json::object*> fields;
  for (const json::object& field : objects_in(current_schema(metadata), "fields"))
    fields.emplace(integer_member(field, "id"), &field);
  return fields;
}

constexpr std::string_view compaction_property = "asterism.compaction";
constexpr std::string_view history_property = "history.expire.max-snapshot-age-ms";

SqlResult<json::object> properties_of_options(const Relation& table) {
  json::object properties;
  TRY(const bool is_compacted, flag_option(table, "compaction", true));
  if (!is_compacted) properties[compaction_property] = "false";
  if (!table.options.contains("history")) return properties;
  TRY(const Value history, parse_text(Type::interval, option(table, "history")));
  const auto& span = std::get<Interval>(history);
  if (span.months != 0 || span.days < 0 || span.microseconds < 0)
    return sql_error(sqlstate::invalid_parameter_value, "history is a time without months and years, such as '7 days'");
  properties[history_property] = std::to_string(span.days * (microseconds_per_day / 1000) + span.microseconds / 1000);
  return properties;
}

/// A table's columns, or some of them, with what belongs to each.
struct FieldColumn {
  Column column;
  int32_t id = 0;
  std::string preset{};  // see Relation::defaults
};

std::vector<FieldColumn> field_columns_of(const proto::Definition& table) {
  const auto entry = Entry::read(table);
  ASSERT(entry && table.columns_size() == table.source().field_ids_size());
  std::vector<FieldColumn> columns;
  for (int place = 0; place < table.columns_size(); ++place)
    columns.push_back({.column = (*entry)->relation->columns[static_cast<size_t>(place)],
                       .id = table.source().field_ids(place),
                       .preset = place < table.defaults_size() ? table.defaults(place) : ""});
  return columns;
}

}  // namespace

SqlResult<json::object> request_to_create(const Relation& table) {
  json::array fields;
  int64_t next_element_id = std::ssize(table.columns) + 1;
  for (const Column& column : table.columns) {
    if (contains(place_columns(), column.name, &Column::name))
      return sql_error(sqlstate::duplicate_column, "column name \"{}\" conflicts with a system column name",
                       column.name);
    json::value type(scalar_type_name(column));
    if (type.get_string().empty()) {
      SqlError error(sqlstate::feature_not_supported,
                     fmt::format("column \"{}\" has the type {}, which an Iceberg table cannot have", column.name,
                                 name_of(column.type)));
      if (element_of(column.type) == Type::numeric)
        error.hint = "Give it up to 38 digits and a scale, as in numeric(18, 2), by a cast if need be.";
      return std::unexpected(std::move(error));
    }
    if (is_array(column.type))
      type = json::object{
          {"type", "list"}, {"element-id", next_element_id++}, {"element", type}, {"element-required", false}};
    fields.push_back(json::object{
        {"id", std::ssize(fields) + 1}, {"name", column.name}, {"required", column.not_null}, {"type", type}});
  }
  if (fields.empty()) return sql_error(sqlstate::feature_not_supported, "an Iceberg table needs a column");
  json::object request;
  object_to_edit(request, "schema")["fields"] = std::move(fields);
  TRY(request["properties"], properties_of_options(table));
  return request;
}

SqlResult<json::array> updates_for_options(const Relation& table, const std::vector<std::string>& names) {
  TRY(const json::object properties, properties_of_options(table));
  json::object set{{"action", "set-properties"}}, reset{{"action", "remove-properties"}};
  for (const std::string& name : names) {
    const std::string_view key = name == "history" ? history_property : compaction_property;
    if (const json::value* value = properties.if_contains(key))
      object_to_edit(set, "updates")[key] = *value;
    else
      array_to_edit(reset, "removals").emplace_back(key);
  }
  return json::array{set, reset};
}

bool follow_schema(const Metadata& metadata, proto::Definition& table) {
  const std::vector<FieldColumn> before = field_columns_of(table);
  std::vector<FieldColumn> after;
  for (const json::object& field : objects_in(current_schema(metadata), "fields")) {
    const std::optional<Column> column = column_of_field(field);
    if (!column) continue;
    after.push_back({.column = *column, .id = static_cast<int32_t>(integer_member(field, "id"))});
    const auto known = std::ranges::find(before, after.back().id, &FieldColumn::id);
    if (known == before.end() || is_array(known->column.type) != is_array(column->type) ||
        scalar_type_name(known->column) != scalar_type_name(*column))
      continue;
    after.back().column.type = known->column.type;
    after.back().column.limit = known->column.limit;
    after.back().preset = known->preset;
  }
  // Added columns come behind the hidden ones, which so keep their places.
  const auto hidden = std::ranges::find(before, parquet::file_field_id, &FieldColumn::id);
  after.insert(
      hidden == before.end() ? after.end() : after.begin() + std::min(hidden - before.begin(), std::ssize(after)),
      {{place_columns()[0], parquet::file_field_id}, {place_columns()[1], parquet::position_field_id}});

  Relation shape{.name = ""};
  table.mutable_source()->clear_field_ids();
  table.clear_defaults();
  for (const FieldColumn& each : after) {
    shape.columns.push_back(each.column);
    table.mutable_source()->add_field_ids(each.id);
    table.add_defaults(each.preset);
  }
  if (std::ranges::all_of(table.defaults(), &std::string::empty)) table.clear_defaults();
  *table.mutable_columns() = definition_of(shape).columns();
  table.mutable_source()->set_schema_id(integer_member(metadata, "current-schema-id"));
  const auto is_same = [](const FieldColumn& one, const FieldColumn& other) {
    return one.id == other.id && one.column.type == other.column.type && one.column.limit == other.column.limit;
  };
  return std::ranges::mismatch(before, after, is_same).in1 == before.end();
}

bool has_current_schema(const Metadata& metadata, const Entry& table) {
  return table.definition.source().schema_id() == integer_member(metadata, "current-schema-id");
}

std::vector<std::string> lacking_columns(const Metadata& metadata) {
  std::vector<std::string> lacking;
  for (const json::object& field : objects_in(current_schema(metadata), "fields")) {
    if (column_of_field(field)) continue;
    const std::string type = exact_text_member(field, "type") + exact_text_member(object_member(field, "type"), "type");
    lacking.push_back(fmt::format("{} ({})", exact_text_member(field, "name"), type));
    std::erase(lacking.back(), '\0');
  }
  return lacking;
}

SqlStatus check_writable(const Metadata& metadata) {
  const auto refuse = [](std::string_view what) {
    return sql_error(sqlstate::feature_not_supported, "SQL only reads an Iceberg table with {}", what);
  };
  for (const json::object& spec : objects_in(metadata, "partition-specs"))
    if (!array_member(spec, "fields").empty()) return refuse("a partition spec");
  if (!property(metadata, encryption_property).empty()) return refuse("encryption");
  if (const std::vector<std::string> lacking = lacking_columns(metadata); !lacking.empty())
    return refuse("the column " + lacking.front());
  for (const json::object& field : objects_in(current_schema(metadata), "fields")) {
    const json::object& list = object_member(field, "type");
    if (flag_member(list, "element-required")) return refuse("a list of required elements");
    if (exact_text_member(field, "type").starts_with("fixed") ||
        exact_text_member(list, "element").starts_with("fixed"))
      return refuse("a column of the type fixed");
    const Column column = *column_of_field(field);
    for (const std::string_view member : extra_members(field)) {
      // A scan yields the initial default, so a rewrite stores it in the new file.
      if (member == initial_default_member && value_where_absent(column, field)) continue;
      const std::string_view remedy = member == "write-default"
                                          ? "remove it, in pyiceberg by update_schema(allow_incompatible_changes=True)"
                                            ".set_default_value(column, None)"
                                          : "drop the column";
      return refuse(
          fmt::format("the member {:?} in the column {:?}. To write to the table, {}", member, column.name, remedy));
    }
  }
  return {};
}

size_t place_of_file(const Entry& table) {
  const auto& ids = table.definition.source().field_ids();
  return static_cast<size_t>(std::ranges::find(ids, parquet::file_field_id) - ids.begin());
}

std::vector<parquet::wire::Column> columns_to_write(const Entry& table, const Metadata& metadata) {
  std::map<int64_t, int64_t> element_ids;
  for (const json::object& field : objects_in(current_schema(metadata), "fields"))
    element_ids[integer_member(field, "id")] = integer_member(object_member(field, "type"), "element-id");
  std::vector<parquet::wire::Column> columns;
  for (const int32_t id : table.definition.source().field_ids()) {
    columns.push_back(parquet::to_wire(stored_column(table.relation->columns[columns.size()])));
    columns.back().set_field_id(id);
    columns.back().set_element_id(static_cast<int32_t>(element_ids[id]));
  }
  return columns;
}

parquet::wire::Job scan_of(const Entry& table, const Metadata& metadata, Reading reading) {
  const std::map<int64_t, const json::object*> fields = fields_by_id(metadata);
  parquet::wire::Job job;
  for (const int32_t id : table.definition.source().field_ids()) {
    Column column = table.relation->columns[static_cast<size_t>(job.columns_size())];
    // Such a limit binds only SQL's writes, and DuckDB could compute nothing with a column that has to be fitted.
    if (element_of(column.type) != Type::numeric) column.limit.reset();
    if (reading == Reading::for_rewrite) column = stored_column(std::move(column));
    parquet::wire::Column& sent = *job.add_columns() = parquet::to_wire(column);
    sent.set_field_id(id);
    if (!fields.contains(id)) continue;
    const std::optional<Value> absent = value_where_absent(column, *fields.at(id));
    if (absent && is_null(*absent)) continue;
    sent.set_must_be_there(true);
    if (absent) append_row({*absent}, *sent.mutable_initial_default());
  }
  job.mutable_scan()->add_folder_columns(static_cast<uint32_t>(place_of_file(table)));
  job.mutable_scan()->set_is_for_rewrite(reading == Reading::for_rewrite);
  return job;
}

parquet::wire::Job scan_of_file(parquet::wire::Job job, const Contents::File& file) {
  for (parquet::wire::Column& column : *job.mutable_columns()) {
    if (!contains(file.partition_fields, column.field_id())) continue;
    // If the file lacks the column, its value is that of the partition, which we do not read.
    column.set_must_be_there(true);
    column.clear_initial_default();
  }
  job.set_listed_bytes(static_cast<uint64_t>(file.data->bytes));
  parquet::wire::Scan& scan = *job.mutable_scan();
  append_row({file.data->location}, *scan.mutable_folder_values());
  scan.set_deleted_rows(file.deleted_rows);
  return job;
}

}  // namespace asterism::streams::iceberg
