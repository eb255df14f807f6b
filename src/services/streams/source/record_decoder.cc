#include "services/streams/source/record_decoder.h"

#include "engine/base/ascii.h"
#include "engine/base/utf8.h"
#include "services/streams/catalog/options.h"
#include "services/streams/catalog/record_sources.h"
#include "services/streams/records/envelopes.h"
#include "services/streams/records/fields.h"
#include "services/streams/sql/watermark_columns.h"
#include "services/streams/types/formats.h"
#include "services/streams/types/jsonb.h"

namespace asterism::streams {

namespace {

constexpr size_t bad_record_bytes_shown = 4096;
/// Of 2000-01-01, from which timestamps count; and of the year 10000.
constexpr int64_t sql_epoch_ms = 946'684'800'000, record_time_ms_max = 253'402'300'800'000;

size_t place_of(const Entry& source, TopicColumn column) {
  return source.relation->columns.size() - topic_columns().size() + static_cast<size_t>(column);
}

std::vector<bool> with_event_time(const Entry& source, std::vector<bool> needed) {
  needed.resize(source.relation->columns.size(), true);
  if (const std::optional<WatermarkColumns> columns = watermark_columns(*source.relation)) needed[columns->time] = true;
  if (!source.definition.source().has_event_time()) return needed;
  needed[source.definition.source().event_time()] = true;
  needed[place_of(source, TopicColumn::timestamp)] = true;
  return needed;
}

/// Valid as SQL's text, whatever the bytes are.
std::string as_text(BytesView bytes) {
  std::string text = to_utf8(bytes);
  std::ranges::replace(text, '\0', ' ');
  return text;
}

/// It cannot fail, since whether a record is bad must not depend on whether a view needs its headers.
Value jsonb_of_headers(const std::vector<TopicAccess::Header>& headers) {
  std::string json = "{";
  for (const auto& [name, value] : headers) {
    if (json.size() > 1) json += ',';
    append_json_string(as_text(name), json);
    json += ':';
    append_json(value && !check_text(*value) ? Type::bytea : Type::text, value ? Value(*value) : Value(), json);
  }
  return parse_text(Type::jsonb, json + '}').value_or(Value());
}

std::unexpected<SqlError> no_registry_header() {
  return sql_error(sqlstate::invalid_binary_representation,
                   "the record does not begin with the header of a schema registry");
}

}  // namespace

CsvDialect dialect_of(const proto::Source& source) {
  return {.delimiter = static_cast<char>(source.delimiter()), .quotes = source.format() == proto::Source::CSV};
}

FieldForms field_forms_of(const Entry& entry) {
  const proto::Source& source = entry.definition.source();
  FieldForms forms{.dates = static_cast<DateForm>(source.dates()), .decimal = static_cast<char>(source.decimal())};
  for (const uint32_t count : source.time_counts()) forms.times.push_back(static_cast<TimeCount>(count));
  forms.times.resize(entry.relation->columns.size(), TimeCount::unstated);
  return forms;
}

bool is_absent(const proto::Source& source, const CsvField& field) {
  // Some programs quote every field of a file.
  const bool may_be_null = !field.quoted || source.topic().empty();
  if (may_be_null && source.has_null_text() && field.text == source.null_text()) return true;
  return !field.quoted && (field.text.empty() || field.text == "\\N");
}

void add_needed(const Input& input, std::vector<bool>& needed) {
  needed.resize(std::max(needed.size(), input.needed.size()));
  for (size_t column = 0; column < input.needed.size(); ++column)
    needed[column] = needed[column] || input.needed[column];
}

RecordDecoder::RecordDecoder(const Entry& source, std::vector<bool> needed)
    : entry_(source),
      source_(source.definition.source()),
      declared_(declared_columns(*source.relation)),
      needed_(with_event_time(source, std::move(needed))),
      headers_place_(hidden_place(*source.relation, headers_column)),
      op_place_(hidden_place(*source.relation, op_column)),
      before_place_(hidden_place(*source.relation, before_column)),
      forms_(field_forms_of(source)),
      json_(declared_, {needed_.begin(), needed_.begin() + std::ssize(declared_)}, needed_.size() - declared_.size(),
            {.times = forms_.times, .has_base64 = source_.envelope() != proto::Source::NO_ENVELOPE}) {}

SqlResult<std::string> RecordDecoder::read_framed(proto::Source::Format format, BytesView bytes,
                                                  const RecordPage& page) {
  const std::optional<int32_t> id = schema_id_of(bytes);
  if (!id) return no_registry_header();
  if (!needs_schemas(format)) return std::string(bytes.substr(registry_header_bytes));
  const std::optional<SchemaAccess::Schema>& schema = page.schemas.at(*id);
  if (!schema || schema->format != registry_format_of(format))
    return sql_error(sqlstate::undefined_object, "the schema registry has no {} schema {}",
                     title_of(*registry_format_of(format)), *id);
  if (!formats_.contains(*id)) formats_.emplace(*id, RegistryFormat::create(*schema));
  const SqlResult<RegistryFormat>& known = formats_.at(*id);
  if (!known) return std::unexpected(known.error());
  return known->read(bytes, source_.envelope() == proto::Source::DEBEZIUM ? 1 : 0);
}

/// Without its schema, which may change while the row stays the same. Any other key stays as it is.
Bytes RecordDecoder::debezium_key(const Bytes& key, const RecordPage& page) {
  SqlResult<std::string> json = key;
  if (schema_id_of(key) && registry_format_of(source_.format())) json = read_framed(source_.format(), key, page);
  if (json) json = parse_jsonb(*json);
  if (json) json = connect_payload(std::move(*json));
  return std::move(json).value_or(key);
}

/// By the table's key_format: canonical JSON, or the text of a string.
SqlResult<Bytes> RecordDecoder::read_key(const Bytes& key, const RecordPage& page) {
  if (source_.key_format() == proto::Source::RAW) return key;
  SqlResult<std::string> json = key;
  if (registry_format_of(source_.key_format())) json = read_framed(source_.key_format(), key, page);
  if (json) json = parse_jsonb(*json);
  if (json && source_.envelope() != proto::Source::NO_ENVELOPE) json = connect_payload(std::move(*json));
  if (!json) json.error().message.insert(0, "its key: ");
  return json && json->starts_with('"') ? json_string_value(*json) : std::move(json);
}

/// PostgreSQL's log lacks a large value that an update has left as it was.
SqlStatus RecordDecoder::check_available(std::string_view image) const {
  for (JsonItems items(image); const std::optional<JsonItem> item = items.next();) {
    if (item->value != R"("__debezium_unavailable_value")") continue;
    const std::string name = json_string_value(item->key);
    if (std::ranges::any_of(declared_, [&](const Column& column) { return equals_folded(column.name, name); }))
      return sql_error(sqlstate::null_value_not_allowed,
                       "Debezium lacks the value of {}: give its table REPLICA IDENTITY FULL", name);
  }
  return {};
}

SqlResult<RecordDecoder::Content> RecordDecoder::read_envelope(BytesView json) {
  TRY(std::string jsonb, parse_jsonb(json));
  TRY(const std::string payload, connect_payload(std::move(jsonb)));
  if (payload == "null") return Content{.is_tombstone = true};
  Content content;
  if (source_.envelope() == proto::Source::CONNECT) {
    TRY(content.row, json_.read(payload));
    return content;
  }
  TRY(const DebeziumChange change, debezium_change(payload));
  if (source_.upserts() && change.op == 't')
    return sql_error(sqlstate::feature_not_supported, "Debezium's table was truncated, but the rows of its topic stay");
  if (source_.upserts() && change.op == 'd') return Content{.is_tombstone = true};
  if (change.op == 'u') TRY_STATUS(check_available(change.after));
  const bool has_no_image = change.op == 't' || (change.op == 'd' && change.before == "null");
  TRY(content.row, json_.read(has_no_image ? "{}" : change.op == 'd' ? change.before : change.after));
  if (is_needed(op_place_)) content.row[*op_place_] = std::string(1, change.op);
  if (is_needed(before_place_) && change.before != "null")
    content.row[*before_place_] = parse_text(Type::jsonb, change.before).value_or(Value());
  return content;
}

SqlResult<RecordDecoder::Content> RecordDecoder::read_value(BytesView value, const RecordPage& page) {
  Content content;
  if (source_.format() == proto::Source::CSV) {
    TRY(content.row, read_csv(Bytes(value), page));
    return content;
  }
  if (source_.format() == proto::Source::RAW) {
    const Column& column = declared_[0];
    TRY(content.row.emplace_back(),
        fit_to_column(column, (column.type == Type::bytea ? parse_binary : parse_text)(column.type, value)));
    return content;
  }
  std::string framed;
  if (registry_format_of(source_.format())) {
    TRY(framed, read_framed(source_.format(), value, page));
    value = framed;
  }
  if (source_.envelope() != proto::Source::NO_ENVELOPE) return read_envelope(value);
  TRY(content.row, json_.read(value));
  return content;
}

SqlResult<std::optional<Row>> RecordDecoder::read_of_topic(const TopicAccess::Record& record, const RecordPage& page) {
  const bool is_of_debezium = source_.envelope() == proto::Source::DEBEZIUM;
  const bool lacks_key = source_.upserts() && !record.key;
  SqlResult<Content> content = Content{.is_tombstone = true};
  // A truncation has no key, and a better reason.
  if (record.value && (!lacks_key || is_of_debezium)) content = read_value(*record.value, page);
  if (!content) return std::unexpected(std::move(content).error());
  if (lacks_key) return sql_error(sqlstate::null_value_not_allowed, "the record has no key");
  if (!source_.upserts() && content->is_tombstone) {
    // It repeats the deletion before it, for the topic's compaction.
    if (is_of_debezium) return std::nullopt;
    return sql_error(sqlstate::null_value_not_allowed, "the record has no value");
  }
  Row row = std::move(content->row);
  row.resize(needed_.size());
  const auto place = [this](TopicColumn column) { return place_of(entry_, column); };
  if (is_needed(headers_place_)) row[*headers_place_] = jsonb_of_headers(record.headers);
  // Whether a record is bad must not depend on whether a view needs its key.
  const bool reads_key =
      source_.has_key_format() || is_needed(place(TopicColumn::key)) || is_needed(place(TopicColumn::key_bytes));
  if (record.key && reads_key) {
    TRY(Bytes key, source_.has_key_format() ? read_key(*record.key, page)
                   : is_of_debezium         ? debezium_key(*record.key, page)
                                            : *record.key);
    if (is_needed(place(TopicColumn::key))) row[place(TopicColumn::key)] = as_text(key);
    if (is_needed(place(TopicColumn::key_bytes))) row[place(TopicColumn::key_bytes)] = std::move(key);
  }
  row[place(TopicColumn::partition)] = int64_t{page.partition};
  row[place(TopicColumn::offset)] = static_cast<int64_t>(record.offset);
  if (record.timestamp_ms >= 0 && record.timestamp_ms < record_time_ms_max)
    row[place(TopicColumn::timestamp)] = (record.timestamp_ms - sql_epoch_ms) * 1000;
  row[place(TopicColumn::is_tombstone)] = content->is_tombstone;
  return row;
}

SqlResult<Row> RecordDecoder::read_csv(Bytes text, const RecordPage& page) {
  const bool is_of_topic = entry_.reads_topic();
  const CsvReader::Found found = csv_.take(text.data(), text.size(), true);
  if (found == CsvReader::Found::bad) return sql_error(sqlstate::bad_copy_file_format, "{}", csv_.error().reason);
  if (found == CsvReader::Found::nothing) return sql_error(sqlstate::bad_copy_file_format, "the record is empty");
  if (BytesView(text).substr(csv_.consumed()).find_first_not_of("\r\n") != BytesView::npos)
    return sql_error(sqlstate::bad_copy_file_format, "the record has several rows");
  const size_t width = is_of_topic ? declared_.size() : page.fields.size();
  if (csv_.fields().size() != width)
    return sql_error(sqlstate::bad_copy_file_format, "the record has {} fields instead of {}", csv_.fields().size(),
                     width);
  TextFields fields(declared_.size());
  for (uint32_t i = 0; i < width; ++i) {
    const std::optional<uint32_t> column = is_of_topic ? i : page.fields[i];
    if (column && !is_absent(source_, csv_.fields()[i])) fields[*column] = csv_.fields()[i].text;
  }
  return read_written_fields(declared_, forms_, fields);
}

SqlResult<std::optional<Row>> RecordDecoder::read_of_file(const TopicAccess::Record& record, const RecordPage& page) {
  if (source_.format() == proto::Source::JSON) return json_.read(*record.value);
  if (page.total != record.offset) return read_csv(*record.value, page);
  return sql_error(sqlstate::bad_copy_file_format,
                   "the last row looks like a total: footer = true skips it, and footer = false reads it as a row");
}

RecordDecoder::Decoded RecordDecoder::decode(const RecordPage& page, std::span<const TopicAccess::Record> records) {
  const bool is_topic = entry_.reads_topic();
  csv_ = CsvReader(is_topic ? dialect_of(source_) : page.dialect);
  // A topic has no end, so nothing decides the order of day and month.
  forms_.evidence = is_topic ? FieldEvidence{.dates = {.of_english = true, .of_other = true}} : page.evidence;
  Decoded decoded;
  decoded.rows.reserve(records.size());
  for (const TopicAccess::Record& record : records) {
    SqlResult<std::optional<Row>> row = is_topic ? read_of_topic(record, page) : read_of_file(record, page);
    if (row && *row) decoded.rows.push_back({.row = std::move(**row)});
    if (row) continue;
    const std::string place =
        is_topic ? fmt::format("topic {}, partition {}, offset {}", source_.topic(), page.partition, record.offset)
                 : fmt::format("{}, file {}, byte {}", source_.path(), page.partition + 1, record.offset);
    const BytesView value = record.value ? BytesView(*record.value) : BytesView();
    decoded.errors.push_back({.row = {row.error().state, as_text(place + ": " + row.error().message),
                                      as_text(value.substr(0, bad_record_bytes_shown))}});
  }
  return decoded;
}

Changes without_late(const Entry& source, const Changes& rows, std::optional<int64_t>& latest_us) {
  const proto::Source& options = source.definition.source();
  const size_t timestamp_place = place_of(source, TopicColumn::timestamp);
  Changes timely;
  timely.reserve(rows.size());
  for (const Change& change : rows) {
    const auto* event_us = std::get_if<int64_t>(&change.row[options.event_time()]);
    const auto* written_us = std::get_if<int64_t>(&change.row[timestamp_place]);
    if (event_us != nullptr && latest_us && *event_us < __int128{*latest_us} - options.lateness_us()) continue;
    if (event_us != nullptr && written_us != nullptr)
      latest_us = std::max(latest_us.value_or(INT64_MIN), std::min(*event_us, *written_us));
    timely.push_back(change);
  }
  return timely;
}

void SourceRows::add(const Entry& source, const std::vector<bool>& needed, const RecordPage& page,
                     std::span<const TopicAccess::Record> records) {
  RecordDecoder::Decoded decoded = RecordDecoder(source, needed).decode(page, records);
  if (source.definition.source().has_event_time()) {
    const size_t count = decoded.rows.size();
    decoded.rows = without_late(source, decoded.rows, latest_event_us);
    late_rows += count - decoded.rows.size();
  }
  std::ranges::move(decoded.rows, std::back_inserter(rows));
  std::ranges::move(decoded.errors, std::back_inserter(errors));
}

}  // namespace asterism::streams
