#include "services/streams/catalog/record_sources.h"

#include <fmt/ranges.h>

#include <ranges>

#include "engine/base/contains.h"
#include "services/streams/catalog/option_values.h"
#include "services/streams/catalog/options.h"
#include "services/streams/records/written_fields.h"
#include "services/streams/sql/watermark_columns.h"
#include "services/streams/types/calendar.h"
#include "services/streams/types/formats.h"
#include "services/streams/types/scan.h"

namespace asterism::streams {

namespace {

constexpr int64_t lateness_day_us = 86'400'000'000, lateness_days_max = 3650, idle_us_min = 100'000;

/// In microseconds.
SqlResult<int64_t> duration_option(const Relation& table, std::string_view name) {
  TRY(const Value value, parse_text(Type::interval, option(table, name)));
  const auto& span = std::get<Interval>(value);
  const __int128 total_us = __int128{span.days} * lateness_day_us + span.microseconds;
  if (span.months != 0 || total_us < 0 || total_us > lateness_days_max * lateness_day_us)
    return sql_error(sqlstate::invalid_parameter_value, "{} is 0 to {} days, without months and years", name,
                     lateness_days_max);
  return static_cast<int64_t>(total_us);
}

SqlResult<uint32_t> event_time_column(const Relation& table) {
  TRY(const uint32_t column, column_named(table, option(table, "event_time")));
  if (is_timestamp(table.columns[column].type)) return column;
  return sql_error(sqlstate::invalid_parameter_value, "event_time must name a column of a timestamp type");
}

SqlStatus read_watermark(const Relation& table, proto::Watermark& watermark) {
  if (option(table, "event_time") != "_timestamp") TRY_STATUS(event_time_column(table));
  if (contains(table.columns, watermark_column, &Column::name))
    return sql_error(sqlstate::duplicate_column, "column name \"{}\" conflicts with a system column name",
                     watermark_column);
  TRY(const int64_t delay_us, duration_option(table, "watermark"));
  watermark.set_delay_us(delay_us);
  if (!table.options.contains("idle_timeout")) return {};
  TRY(const int64_t idle_us, duration_option(table, "idle_timeout"));
  if (idle_us < idle_us_min) return sql_error(sqlstate::invalid_parameter_value, "idle_timeout is at least 100 ms");
  watermark.set_idle_us(idle_us);
  return {};
}

SqlStatus read_event_time(const Relation& table, proto::Source& source) {
  const bool has_watermark = table.options.contains("watermark"), has_lateness = table.options.contains("lateness");
  if (table.options.contains("idle_timeout") && !has_watermark)
    return sql_error(sqlstate::invalid_parameter_value, "idle_timeout goes with watermark");
  if (!has_watermark && !has_lateness && !table.options.contains("event_time")) return {};
  if (has_watermark == has_lateness || !table.options.contains("event_time") || source.upserts())
    return sql_error(sqlstate::invalid_parameter_value,
                     "event_time goes with either watermark or lateness, and not with upsert: "
                     "event_time = 'at', watermark = '5 s'");
  if (has_watermark) return read_watermark(table, *source.mutable_watermark());
  TRY(const uint32_t column, event_time_column(table));
  TRY(const int64_t lateness_us, duration_option(table, "lateness"));
  source.set_event_time(column);
  source.set_lateness_us(lateness_us);
  return {};
}

template <class Choice>
SqlResult<Choice> chosen(std::string_view name, std::string_view word,
                         std::initializer_list<std::pair<const char*, Choice>> choices) {
  for (const auto& [text, choice] : choices)
    if (equals_folded(text, word)) return choice;
  return sql_error(sqlstate::invalid_parameter_value, "{} must be one of '{}'", name,
                   fmt::join(choices | std::views::keys, "', '"));
}

SqlResult<TimeCount> time_count_named(std::string_view word) {
  word = without_white_space(word);
  const std::optional<TimeUnit> unit = time_unit_named(word);
  if (unit == TimeUnit::day) return TimeCount::days;
  if (unit == TimeUnit::second) return TimeCount::seconds;
  if (unit == TimeUnit::millisecond) return TimeCount::milliseconds;
  if (unit == TimeUnit::microsecond) return TimeCount::microseconds;
  if (equals_folded(word, "nanoseconds") || equals_folded(word, "ns")) return TimeCount::nanoseconds;
  return sql_error(sqlstate::invalid_parameter_value,
                   "time_unit is days, seconds, milliseconds, microseconds or nanoseconds, also for single columns: "
                   "time_unit = 'seconds, seen: microseconds'");
}

/// A unit without a column is that of the timestamps.
SqlStatus read_time_units(const Relation& table, proto::Source& source) {
  const bool counts_days = source.envelope() != proto::Source::NO_ENVELOPE;
  if (!table.options.contains("time_unit") && !counts_days) return {};
  TimeCount usual = TimeCount::unstated;
  std::map<uint32_t, TimeCount> by_column;
  for (const std::string units = option(table, "time_unit"); const auto part : std::views::split(units, ',')) {
    const std::string_view text(part);
    const size_t colon = text.rfind(':');
    TRY(const TimeCount count, time_count_named(text.substr(colon + 1)));
    if (colon == std::string_view::npos) {
      usual = count;
      continue;
    }
    TRY(const uint32_t column, column_named(table, without_white_space(text.substr(0, colon))));
    if (!is_time(table.columns[column].type))
      return sql_error(sqlstate::invalid_parameter_value, "time_unit names columns of dates and timestamps");
    by_column[column] = count;
  }
  for (uint32_t column = 0; column < table.columns.size(); ++column) {
    const TimeCount of_dates = counts_days ? TimeCount::days : TimeCount::unstated;
    const TimeCount otherwise = table.columns[column].type == Type::date ? of_dates : usual;
    source.add_time_counts(static_cast<uint32_t>(by_column.contains(column) ? by_column[column] : otherwise));
  }
  return {};
}

/// Those that topics and files share.
SqlStatus read_csv_options(const Relation& table, proto::Source& source) {
  const std::string delimiter = option(table, "delimiter", source.format() == proto::Source::CSV ? "," : "\t");
  if (delimiter.size() != 1 || std::string_view("\"\r\n").contains(delimiter[0]))
    return sql_error(sqlstate::invalid_parameter_value, "delimiter must be one byte, and no quote or line end");
  source.set_delimiter(static_cast<uint8_t>(delimiter[0]));
  if (table.options.contains("null")) source.set_null_text(option(table, "null"));
  if (table.options.contains("decimal")) {
    TRY(const char mark, chosen<char>("decimal", option(table, "decimal"), {{".", '.'}, {",", ','}}));
    source.set_decimal(static_cast<uint32_t>(mark));
  }
  if (!table.options.contains("dates")) return {};
  TRY(const DateForm dates,
      chosen<DateForm>("dates", option(table, "dates"),
                       {{"dmy", DateForm::day_first}, {"mdy", DateForm::month_first}, {"serial", DateForm::serial}}));
  source.set_dates(static_cast<uint32_t>(dates));
  return {};
}

SqlResult<proto::Source::Format> topic_format(const Relation& table) {
  using proto::Source;
  return chosen<Source::Format>("the format of a topic", option(table, "format", "json"),
                                {{"json", Source::JSON},
                                 {"avro", Source::AVRO},
                                 {"protobuf", Source::PROTOBUF},
                                 {"json_schema", Source::JSON_SCHEMA},
                                 {"csv", Source::CSV},
                                 {"raw", Source::RAW}});
}

SqlStatus read_key_format(const Relation& table, proto::Source& source) {
  using proto::Source;
  if (!table.options.contains("key_format")) return {};
  TRY(const Source::Format format, chosen<Source::Format>("key_format", option(table, "key_format"),
                                                          {{"raw", Source::RAW},
                                                           {"json", Source::JSON},
                                                           {"avro", Source::AVRO},
                                                           {"protobuf", Source::PROTOBUF},
                                                           {"json_schema", Source::JSON_SCHEMA}}));
  source.set_key_format(format);
  return {};
}

SqlResult<proto::Source::Format> file_format(const Relation& table) {
  std::string path = folded(option(table, "file"));
  for (const std::string_view packed : {".gz", ".gzip", ".zst", ".zstd"})
    if (path.ends_with(packed)) path.resize(path.size() - packed.size());
  const std::string format = folded(option(table, "format", path.substr(path.rfind('.') + 1)));
  if (format == "json" || format == "jsonl" || format == "ndjson") return proto::Source::JSON;
  if (format == "parquet") return proto::Source::PARQUET;
  if (format == "bz2" || format == "avro")
    return sql_error(sqlstate::feature_not_supported,
                     "a table reads Parquet, or files of CSV, TSV or JSON, also in gzip or zstd");
  if (format == "csv") return proto::Source::CSV;
  if (format == "tsv") return proto::Source::TSV;
  return sql_error(sqlstate::invalid_parameter_value,
                   "the table of a file needs format = 'csv', 'tsv', 'json' or 'parquet'");
}

}  // namespace

SqlResult<proto::Source> topic_source(const Relation& table) {
  TRY(const proto::Source::Format format, topic_format(table));
  std::vector<std::string_view> known{"topic",     "format",       "upsert",   "event_time",
                                      "watermark", "idle_timeout", "lateness", "key_format"};
  if (format != proto::Source::RAW) known.emplace_back("time_unit");
  if (format != proto::Source::RAW && format != proto::Source::CSV) known.emplace_back("envelope");
  if (format == proto::Source::CSV) known.insert(known.end(), {"delimiter", "null", "decimal", "dates"});
  TRY_STATUS(allow_only(table, "the table of such a topic", known));
  for (const Column& hidden : topic_columns())
    if (contains(table.columns, hidden.name, &Column::name))
      return sql_error(sqlstate::duplicate_column, "column name \"{}\" conflicts with a system column name",
                       hidden.name);
  if (format == proto::Source::RAW && table.columns.size() != 1)
    return sql_error(sqlstate::invalid_parameter_value,
                     "a table with format = 'raw' has one column, such as bytea or text");
  proto::Source source;
  source.set_topic(option(table, "topic"));
  source.set_format(format);
  if (format == proto::Source::CSV) TRY_STATUS(read_csv_options(table, source));
  using Envelope = proto::Source::Envelope;
  TRY(const Envelope envelope, chosen<Envelope>("envelope", option(table, "envelope", "none"),
                                                {{"none", proto::Source::NO_ENVELOPE},
                                                 {"connect", proto::Source::CONNECT},
                                                 {"debezium", proto::Source::DEBEZIUM}}));
  source.set_envelope(envelope);
  TRY(const bool upserts, flag_option(table, "upsert", envelope == proto::Source::DEBEZIUM));
  source.set_upserts(upserts);
  TRY_STATUS(read_time_units(table, source));
  TRY_STATUS(read_event_time(table, source));
  TRY_STATUS(read_key_format(table, source));
  return source;
}

SqlResult<proto::Source> file_source(const Relation& table) {
  proto::Source source;
  source.set_path(option(table, "file"));
  if (!source.path().starts_with('/'))
    return sql_error(sqlstate::invalid_parameter_value, "file must be an absolute path among the cluster's files");
  TRY(const proto::Source::Format format, file_format(table));
  source.set_format(format);
  if (format == proto::Source::PARQUET) {
    TRY_STATUS(allow_only(table, "the table of Parquet files", {"file", "format"}));
    if (std::ranges::any_of(table.columns, &Column::not_null))
      return sql_error(sqlstate::feature_not_supported, "the table of Parquet files cannot have NOT NULL");
    // S3's prefixes are written so.
    if (source.path().size() > 1 && source.path().ends_with('/')) source.mutable_path()->pop_back();
    return source;
  }
  TRY(const bool is_windows_1252,
      chosen<bool>(
          "encoding", option(table, "encoding", "utf-8"),
          {{"utf-8", false}, {"utf8", false}, {"windows-1252", true}, {"latin1", true}, {"iso-8859-1", true}}));
  source.set_is_windows_1252(is_windows_1252);
  TRY_STATUS(read_time_units(table, source));
  if (format == proto::Source::JSON) {
    TRY_STATUS(allow_only(table, "the table of a JSON file", {"file", "format", "encoding", "time_unit"}));
    return source;
  }
  TRY_STATUS(allow_only(
      table, "the table of a file",
      {"file", "format", "encoding", "time_unit", "header", "footer", "delimiter", "null", "decimal", "dates"}));
  TRY(const bool has_header, flag_option(table, "header", format == proto::Source::CSV));
  source.set_has_header(has_header);
  source.set_finds_header(format == proto::Source::TSV && !table.options.contains("header"));
  source.set_finds_delimiter(format == proto::Source::CSV && !table.options.contains("delimiter"));
  TRY(const bool footer, flag_option(table, "footer", false));
  if (table.options.contains("footer")) source.set_footer(footer);
  TRY_STATUS(read_csv_options(table, source));
  return source;
}

SqlStatus read_sink_formats(const Relation& view, proto::Sink& sink) {
  using proto::Source;
  const bool has_key_format = view.options.contains("key_format");
  if (!view.options.contains("format") && !has_key_format) return {};
  if (sink.topic().empty() || sink.has_value())
    return sql_error(sqlstate::invalid_parameter_value, "format and key_format go with a topic, and not with value");
  const std::string name = option(view, "format", "json");
  TRY(const Source::Format of_values,
      chosen<Source::Format>("the format of a view", name, {{"json", Source::JSON}, {"avro", Source::AVRO}}));
  TRY(const Source::Format of_keys,
      chosen<Source::Format>("the key_format of a view", option(view, "key_format", name),
                             {{"json", Source::JSON}, {"avro", Source::AVRO}, {"raw", Source::RAW}}));
  if ((has_key_format && sink.key().empty()) || (of_keys == Source::RAW && sink.key_size() != 1))
    return sql_error(sqlstate::invalid_parameter_value, "key_format needs a key, and 'raw' a key of one column");
  sink.mutable_value_format()->set_format(of_values);
  if (!sink.key().empty()) sink.mutable_key_format()->set_format(of_keys);
  return {};
}

void add_hidden_columns(const proto::Source& source, Relation& table) {
  if (source.has_watermark())
    table.columns.push_back({.name = std::string(watermark_column), .type = Type::timestamptz, .is_hidden = true});
  if (source.topic().empty()) return;
  const auto add = [&](std::string_view name, Type type) {
    if (!contains(table.columns, name, &Column::name) && table.columns.size() + topic_columns().size() < columns_max)
      table.columns.push_back({.name = std::string(name), .type = type, .is_hidden = true});
  };
  add(headers_column, Type::jsonb);
  if (source.envelope() != proto::Source::DEBEZIUM || source.upserts()) return;
  add(op_column, Type::text);
  add(before_column, Type::jsonb);
}

std::optional<size_t> hidden_place(const Relation& table, std::string_view name) {
  const auto found = std::ranges::find(table.columns, name, &Column::name);
  if (found == table.columns.end() || !found->is_hidden) return std::nullopt;
  return static_cast<size_t>(found - table.columns.begin());
}

Columns declared_columns(const Relation& table) {
  Columns columns = table.columns;
  std::erase_if(columns, [](const Column& column) { return column.is_hidden; });
  return columns;
}

}  // namespace asterism::streams
