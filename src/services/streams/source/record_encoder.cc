#include "services/streams/source/record_encoder.h"

#include <boost/json/serialize.hpp>

#include "services/streams/catalog/record_sources.h"
#include "services/streams/records/avro_json.h"
#include "services/streams/records/protobuf_json.h"
#include "services/streams/source/record_decoder.h"
#include "services/streams/types/array.h"
#include "services/streams/types/calendar.h"
#include "services/streams/types/formats.h"
#include "services/streams/types/jsonb.h"

namespace asterism::streams {

namespace {

std::string json_schema_for(const Columns& columns, const FieldForms& forms) {
  boost::json::object properties;
  boost::json::array required;
  for (size_t i = 0; i < columns.size(); ++i) {
    const Type type = columns[i].type;
    const bool is_fraction = is_float(type) || type == Type::numeric || (is_time(type) && is_stated(forms.times[i]));
    const char* name = type == Type::boolean ? "boolean"
                       : is_integer(type)    ? "integer"
                       : is_array(type)      ? "array"
                       : is_fraction         ? "number"
                                             : "string";
    boost::json::object& property = properties[columns[i].name].emplace_object();
    if (type != Type::jsonb)
      property["type"] = columns[i].not_null ? boost::json::value(name) : boost::json::array{name, "null"};
    if (columns[i].not_null) required.emplace_back(columns[i].name);
  }
  // Only a closed schema can get further properties compatibly.
  return boost::json::serialize(boost::json::object{{"$schema", "http://json-schema.org/draft-07/schema#"},
                                                    {"title", "Row"},
                                                    {"type", "object"},
                                                    {"properties", std::move(properties)},
                                                    {"required", std::move(required)},
                                                    {"additionalProperties", false}});
}

/// Such a field has a unit of its own.
bool has_logical_type(const AvroSchema& schema, std::string_view column) {
  const auto is_logical = [&](uint32_t type) { return schema.types[type].logical != LogicalType::none; };
  return std::ranges::any_of(schema.types[schema.root].fields, [&](const AvroSchema::Field& field) {
    return equals_folded(field.name, column) &&
           (is_logical(field.type) || std::ranges::any_of(schema.types[field.type].parts, is_logical));
  });
}

bool has_json_type(std::string_view json, std::string_view types) {
  constexpr std::string_view names[] = {"null", "boolean", "number", "string", "array", "object"};
  const JsonKind kind = json_kind_of(json);
  if (types.empty() || types.contains(names[static_cast<size_t>(kind)])) return true;
  return kind == JsonKind::number && types.contains("integer") && Numeric::parse(json)->trimmed().scale() == 0;
}

SqlResult<std::vector<TopicAccess::Header>> headers_of_jsonb(std::string_view jsonb) {
  if (json_kind_of(jsonb) != JsonKind::object)
    return sql_error(sqlstate::invalid_parameter_value, "{} must be a JSON object", headers_column);
  std::vector<TopicAccess::Header> headers;
  for (JsonItems items(jsonb); const std::optional<JsonItem> item = items.next();) {
    TopicAccess::Header& header = headers.emplace_back(json_string_value(item->key), std::nullopt);
    if (item->value != "null")
      header.value = item->value.starts_with('"') ? json_string_value(item->value) : Bytes(item->value);
  }
  return headers;
}

SqlResult<RegistryFormat> format_of_subject(const std::string& subject, const SchemaAccess::Schema& schema,
                                            proto::Source::Format format) {
  if (schema.format == registry_format_of(format)) return RegistryFormat::create(schema);
  return sql_error(sqlstate::datatype_mismatch, "the latest schema of subject {} is not of the table's format",
                   subject);
}

}  // namespace

SqlResult<std::string> first_schema_of(const Entry& table) {
  const Columns columns = declared_columns(*table.relation);
  if (table.definition.source().format() == proto::Source::AVRO) return avro_schema_for(columns);
  if (table.definition.source().format() == proto::Source::PROTOBUF) return protobuf_schema_for(columns);
  return json_schema_for(columns, field_forms_of(table));
}

RecordEncoder::RecordEncoder(const Entry& table)
    : table_(&table), declared_(declared_columns(*table.relation)), forms_(field_forms_of(table)) {}

SqlResult<RecordEncoder> RecordEncoder::create(const Entry& table, const Schemas& schemas) {
  const proto::Source& source = table.definition.source();
  RecordEncoder encoder(table);
  if (schemas.of_keys) {
    TRY(encoder.keys_, format_of_subject(source.topic() + "-key", *schemas.of_keys, source.key_format()));
  }
  if (!schemas.of_values) return encoder;
  TRY(encoder.values_, format_of_subject(source.topic() + "-value", *schemas.of_values, source.format()));
  const AvroSchema* avro = encoder.values_->avro();
  for (size_t i = 0; i < encoder.declared_.size() && avro != nullptr; ++i)
    if (has_logical_type(*avro, encoder.declared_[i].name)) encoder.forms_.times[i] = TimeCount::unstated;
  if (source.format() != proto::Source::JSON_SCHEMA) return encoder;
  TRY(const std::string jsonb, parse_jsonb(schemas.of_values->texts.back()));
  const auto property = [&](std::string_view quoted) -> Property& {
    const std::string name = json_string_value(quoted);
    return encoder.properties_.try_emplace(folded(name), Property{.name = name, .types = ""}).first->second;
  };
  for (JsonItems keywords(jsonb); const std::optional<JsonItem> keyword = keywords.next();) {
    encoder.is_closed_ |= keyword->key == R"("additionalProperties")" && keyword->value == "false";
    for (JsonItems items(keyword->value); const std::optional<JsonItem> item = items.next();) {
      if (keyword->key == R"("required")") property(item->value).is_required = true;
      if (keyword->key != R"("properties")") continue;
      Property& described = property(item->key);
      for (JsonItems members(item->value); const std::optional<JsonItem> member = members.next();)
        if (member->key == R"("type")") described.types = member->value;
    }
  }
  return encoder;
}

SqlStatus RecordEncoder::take_hidden(const Row& row, TopicAccess::Record& record) const {
  for (size_t place = declared_.size(); place < row.size(); ++place) {
    const std::string& name = table_->relation->columns[place].name;
    if (is_null(row[place]) || name == "_is_tombstone") continue;
    if (name == "_key" || name == "_key_bytes") {
      TRY(record.key, encode_key(std::get<std::string>(row[place])));
    } else if (name == headers_column) {
      TRY(record.headers, headers_of_jsonb(std::get<std::string>(row[place])));
    } else if (name == "_timestamp") {
      const int64_t time = std::get<int64_t>(row[place]);
      record.timestamp_ms = floor_divide(time, 1000) - unix_epoch_timestamp / 1000;
      if (record.timestamp_ms <= 0 || is_infinite_timestamp(time))
        return sql_error(sqlstate::datetime_field_overflow,
                         "_timestamp must be finite, and after the beginning of 1970");
    } else {
      return sql_error(sqlstate::feature_not_supported, "the topic chooses a record's {}", name);
    }
  }
  if (record.key || !table_->definition.source().upserts()) return {};
  return sql_error(sqlstate::not_null_violation, "table {} upserts, so each row needs a _key", table_->relation->name);
}

Bytes RecordEncoder::encode_csv(const Columns& columns, const Row& row) const {
  const proto::Source& source = table_->definition.source();
  // A line of delimiters is no record.
  const std::string_view null_text = source.has_null_text()              ? source.null_text()
                                     : std::ranges::all_of(row, is_null) ? std::string_view("\\N")
                                                                         : "";
  Bytes line;
  for (size_t i = 0; i < row.size(); ++i) {
    if (i > 0) line += static_cast<char>(source.delimiter());
    std::string text(null_text);
    if (!is_null(row[i])) append_text(columns[i].type, row[i], text = "");
    if (forms_.decimal == ',' && (is_float(columns[i].type) || columns[i].type == Type::numeric))
      std::ranges::replace(text, '.', ',');
    const bool looks_absent = text.find_first_not_of(" \t") == std::string::npos || text == "\\N" || text == null_text;
    if (!is_null(row[i]) || !text.empty()) append_csv(text, dialect_of(source), looks_absent && !is_null(row[i]), line);
  }
  return line;
}

/// Null is left out, unless the schema requires the property.
SqlResult<Bytes> RecordEncoder::encode_for_json_schema(const std::string& jsonb) const {
  Bytes json = "{";
  size_t required = 0;
  for (JsonItems items(jsonb); const std::optional<JsonItem> item = items.next();) {
    const std::string name = json_string_value(item->key);
    const auto found = properties_.find(folded(name));
    const Property property = found != properties_.end() ? found->second : Property{.name = name, .types = ""};
    if (item->value == "null" && !property.is_required) continue;
    if ((found == properties_.end() && is_closed_) || !has_json_type(item->value, property.types))
      return sql_error(sqlstate::datatype_mismatch, "column \"{}\": the JSON Schema does not allow {}", name,
                       excerpt_of(item->value));
    required += property.is_required;
    if (json.size() > 1) json += ',';
    append_json_string(property.name, json);
    (json += ':') += item->value;
  }
  if (std::cmp_less(required,
                    std::ranges::count_if(properties_, [](const auto& each) { return each.second.is_required; })))
    return sql_error(sqlstate::datatype_mismatch,
                     "the JSON Schema requires a property for which the table has no column");
  return json + '}';
}

/// The inverse of RecordDecoder::read_key().
SqlResult<Bytes> RecordEncoder::encode_key(const Bytes& text) const {
  const proto::Source& source = table_->definition.source();
  if (!source.has_key_format() || source.key_format() == proto::Source::RAW) return text;
  TRY_STATUS(check_text(text));
  std::string as_string;
  append_json_string(text, as_string);
  // A schema of Avro tells whether a key that looks like JSON is a string.
  if (keys_ && keys_->avro() != nullptr)
    if (SqlResult<Bytes> written = keys_->write(as_string)) return written;
  const SqlResult<std::string> jsonb = parse_jsonb(text);
  const std::string& json = jsonb && !jsonb->starts_with('"') ? *jsonb : as_string;
  return keys_ ? keys_->write(json) : json;
}

SqlResult<Bytes> RecordEncoder::encode_value(Row row) const {
  const proto::Source::Format format = table_->definition.source().format();
  row.resize(declared_.size());
  Bytes value;
  if (format == proto::Source::RAW) {
    if (is_null(row[0])) return sql_error(sqlstate::not_null_violation, "a raw record needs a value");
    (declared_[0].type == Type::bytea ? append_binary : append_text)(declared_[0].type, row[0], value);
    return value;
  }
  Columns counted;  // a copy only where a time becomes a number
  for (size_t i = 0; i < row.size(); ++i) {
    const Type type = declared_[i].type;
    const auto* time = std::get_if<int64_t>(&row[i]);
    if (time == nullptr || !is_time(type) || !is_stated(forms_.times[i])) continue;
    if (type == Type::date ? is_infinite_date(*time) : is_infinite_timestamp(*time)) continue;
    if (counted.empty()) counted = declared_;
    counted[i].type = Type::numeric;
    row[i] = count_of_time(type, forms_.times[i], *time);
  }
  const Columns& columns = counted.empty() ? declared_ : counted;
  if (format == proto::Source::CSV) return encode_csv(columns, row);
  append_json_object(columns, row, value);
  if (format == proto::Source::JSON) return value;
  TRY(value, parse_jsonb(value));
  if (format == proto::Source::JSON_SCHEMA) {
    TRY(value, encode_for_json_schema(value));
  }
  return values_->write(value);
}

SqlResult<TopicAccess::Record> RecordEncoder::encode(Row row) const {
  TopicAccess::Record record;
  TRY_STATUS(take_hidden(row, record));
  if (row.back() != Value(true)) {
    TRY(record.value, encode_value(std::move(row)));
  } else if (!table_->definition.source().upserts()) {
    return sql_error(sqlstate::feature_not_supported, "only a table that upserts takes _is_tombstone");
  }
  return record;
}

}  // namespace asterism::streams
