#include "services/streams/source/record_decoder.h"

#include "engine/base/utf8.h"
#include "services/streams/catalog/options.h"
#include "services/streams/records/fields.h"

namespace asterism::streams {

namespace {

constexpr size_t bad_record_bytes_shown = 4096;
/// Of 2000-01-01, from which timestamps count; and of the year 10000.
constexpr int64_t sql_epoch_ms = 946'684'800'000, record_time_ms_max = 253'402'300'800'000;

Columns declared_columns(const Relation& source) {
  Columns columns = source.columns;
  std::erase_if(columns, [](const Column& column) { return column.is_hidden; });
  return columns;
}

size_t place_of(const Entry& source, TopicColumn column) {
  return source.relation->columns.size() - topic_columns().size() + static_cast<size_t>(column);
}

std::vector<bool> with_event_time(const Entry& source, std::vector<bool> needed) {
  needed.resize(source.relation->columns.size(), true);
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

}  // namespace

CsvDialect dialect_of(const proto::Source& source) {
  return {.delimiter = static_cast<char>(source.delimiter()), .quotes = source.format() == proto::Source::CSV};
}

RecordDecoder::RecordDecoder(const Entry& source, std::vector<bool> needed)
    : entry_(source),
      source_(source.definition.source()),
      declared_(declared_columns(*source.relation)),
      needed_(with_event_time(source, std::move(needed))),
      json_(declared_, {needed_.begin(), needed_.begin() + std::ssize(declared_)}, needed_.size() - declared_.size()),
      csv_(dialect_of(source_)) {}

SqlResult<Row> RecordDecoder::read_of_topic(const TopicAccess::Record& record, int32_t partition) {
  if (source_.upserts() && !record.key) return sql_error(sqlstate::null_value_not_allowed, "the record has no key");
  if (!source_.upserts() && !record.value)
    return sql_error(sqlstate::null_value_not_allowed, "the record has no value");
  Row row;
  if (record.value) {
    TRY(row, json_.read(*record.value));
  }
  row.resize(needed_.size());
  const auto place = [this](TopicColumn column) { return place_of(entry_, column); };
  if (record.key && is_needed(place(TopicColumn::key))) row[place(TopicColumn::key)] = as_text(*record.key);
  if (record.key && is_needed(place(TopicColumn::key_bytes))) row[place(TopicColumn::key_bytes)] = *record.key;
  row[place(TopicColumn::partition)] = int64_t{partition};
  row[place(TopicColumn::offset)] = static_cast<int64_t>(record.offset);
  if (record.timestamp_ms >= 0 && record.timestamp_ms < record_time_ms_max)
    row[place(TopicColumn::timestamp)] = (record.timestamp_ms - sql_epoch_ms) * 1000;
  row[place(TopicColumn::is_tombstone)] = !record.value;
  return row;
}

SqlResult<Row> RecordDecoder::read_of_file(const TopicAccess::Record& record, const RecordPage& page) {
  if (source_.format() == proto::Source::JSON) return json_.read(*record.value);
  Bytes text = *record.value;
  if (csv_.take(text.data(), text.size(), true) != CsvReader::Found::record)
    return sql_error(sqlstate::bad_copy_file_format, "{}", csv_.error().reason);
  if (csv_.fields().size() != page.fields.size())
    return sql_error(sqlstate::bad_copy_file_format, "the record has {} fields instead of {}", csv_.fields().size(),
                     page.fields.size());
  std::vector<std::optional<std::string_view>> fields(declared_.size());
  for (size_t i = 0; i < page.fields.size(); ++i) {
    const CsvField& field = csv_.fields()[i];
    const bool is_absent = !field.quoted && (field.text.empty() || field.text == "\\N");
    if (page.fields[i] && !is_absent) fields[*page.fields[i]] = field.text;
  }
  return read_text_fields(declared_, fields);
}

RecordDecoder::Decoded RecordDecoder::decode(const RecordPage& page, std::span<const TopicAccess::Record> records) {
  const bool is_topic = entry_.reads_topic();
  Decoded decoded;
  decoded.rows.reserve(records.size());
  for (const TopicAccess::Record& record : records) {
    SqlResult<Row> row = is_topic ? read_of_topic(record, page.partition) : read_of_file(record, page);
    if (row) {
      decoded.rows.push_back({.row = std::move(*row)});
      continue;
    }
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

}  // namespace asterism::streams
