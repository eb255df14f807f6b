#include "services/streams/flow/outbox.h"

#include <set>

#include "engine/base/contains.h"
#include "engine/base/hash.h"
#include "services/streams/flow/layout.h"
#include "services/streams/flow/limits.h"
#include "services/streams/flow/row_blocks.h"
#include "services/streams/flow/row_list.h"
#include "services/streams/records/json_rows.h"
#include "services/streams/source/sink_fit.h"
#include "services/streams/types/formats.h"
#include "services/streams/types/jsonb.h"

namespace asterism::streams {

namespace {

class OutboxWriter {
 public:
  OutboxWriter(StoreId store, proto::Progress& progress, Overlay& overlay)
      : store_(store), progress_(progress), overlay_(overlay) {}

  Status add(const proto::Outgoing::Record& record) {
    constexpr size_t record_overhead_bytes = 16;
    const size_t bytes = record.ByteSizeLong() + record_overhead_bytes;
    if (bytes_ + bytes > page_bytes) TRY_STATUS(flush());
    *entry_.add_records() = record;
    bytes_ += bytes;
    return {};
  }

  Status flush() {
    if (entry_.records().empty()) return {};
    entry_.set_time_us(progress_.outbox_time_us());
    TRY_STATUS(overlay_.put(layout::outgoing(store_, progress_.outbox_end()), entry_.SerializeAsString()));
    progress_.set_outbox_end(progress_.outbox_end() + 1);
    progress_.set_outbox_records(progress_.outbox_records() + static_cast<uint64_t>(entry_.records_size()));
    entry_.Clear();
    bytes_ = 0;
    return {};
  }

 private:
  const StoreId store_;
  proto::Progress& progress_;
  Overlay& overlay_;
  proto::Outgoing entry_;
  size_t bytes_ = 0;
};

/// A row that a replaced query has made may lack the last columns.
Result<Row> decoded_row(const Entry& view, BytesView encoded) {
  ByteReader in(encoded);
  TRY(Row row, read_row(in));
  row.resize(view.relation->columns.size());
  return row;
}

bool writes_to(const proto::Sink& sink, proto::Outside::Service service) {
  return sink.has_outside() && sink.outside().service() == service;
}

bool key_comes_first(const proto::Sink& sink) {
  return std::ranges::all_of(sink.key(), [&](uint32_t column) { return std::cmp_less(column, sink.key_size()); });
}

/// A view's rows as the records of its sink.
class RecordForm {
 public:
  explicit RecordForm(const Entry& view)
      : sink_(view.definition.sink()),
        columns_(view.relation->columns),
        is_hash_(writes_to(sink_, proto::Outside::KEYS)) {
    for (const uint32_t column : sink_.cql_converted()) columns_[column].type = Type::jsonb;
    for (const uint32_t column : sink_.key()) key_columns_.push_back(columns_[column]);
    for (const uint32_t column : sink_.text_columns()) text_names_.insert(columns_[column].name);
    for (const Column& column : view.relation->columns) types_.push_back(column.type);
  }

  /// Without a value.
  proto::Outgoing::Record key_of(const Row& row) const {
    Row values;
    for (const uint32_t column : sink_.key()) values.push_back(converted(row, column));
    proto::Outgoing::Record record;
    record.set_has_null_key(sink_.has_outside() && std::ranges::any_of(values, is_null));
    if (!is_hash_ && !sink_.has_value()) append_object(key_columns_, values, *record.mutable_key());
    for (int i = 0; (is_hash_ || sink_.has_value()) && i < sink_.key_size(); ++i)
      record.mutable_key()->append(i > 0 ? ":" : "").append(text_of(row, sink_.key(i)));
    return record;
  }

  /// The same for all rows whose keys the target holds equal. `key` is the row's key_of().
  Bytes identity_of(const Row& row, const proto::Outgoing::Record& key) const {
    if (sink_.key_forms().empty()) return key.key();
    Bytes identity;
    for (int i = 0; i < sink_.key_size(); ++i)
      append_target_key(sink_.key_forms(i), types_[sink_.key(i)], row[sink_.key(i)], identity);
    return identity;
  }

  Bytes value_of(const Row& row) const {
    if (sink_.has_value()) return text_of(row, sink_.value());
    Bytes value;
    if (!sink_.iceberg().empty()) {
      append_row(row, value);
      return value;
    }
    Row values;
    for (uint32_t column = 0; column < row.size(); ++column) {
      if (!is_hash_) values.push_back(converted(row, column));
      if (!is_hash_ || is_null(row[column])) continue;
      ByteWriter(value).sized(columns_[column].name);
      ByteWriter(value).sized(text_of(row, column));
    }
    if (!is_hash_) append_object(columns_, values, value);
    return value;
  }

 private:
  /// See FeedSink::Target::text_types.
  void append_object(const Columns& columns, const Row& values, Bytes& out) const {
    if (text_names_.empty()) return append_json_object(columns, values, out);
    Columns plain_columns, text_columns;
    Row plain_values, texts;
    for (size_t i = 0; i < columns.size(); ++i) {
      if (!text_names_.contains(columns[i].name)) {
        plain_columns.push_back(columns[i]);
        plain_values.push_back(values[i]);
      } else if (!is_null(values[i])) {
        text_columns.push_back({.name = columns[i].name, .type = Type::text});
        append_text(columns[i].type, values[i], texts.emplace_back().emplace<std::string>());
      }
    }
    plain_columns.push_back({.name = "", .type = Type::jsonb});
    append_json_object(text_columns, texts, plain_values.emplace_back().emplace<std::string>());
    append_json_object(plain_columns, plain_values, out);
  }

  /// As programs read it: booleans as words, and bytes as they are.
  std::string text_of(const Row& row, uint32_t column) const {
    std::string text;
    if (is_null(row[column])) return text;
    if (types_[column] == Type::bytea) return std::get<std::string>(row[column]);
    (types_[column] == Type::boolean ? append_json : append_text)(types_[column], row[column], text);
    return text;
  }

  /// A column of Sink.cql_converted becomes the jsonb string that CQL reads.
  Value converted(const Row& row, uint32_t column) const {
    const Value& value = row[column];
    if (is_null(value) || !contains(sink_.cql_converted(), column)) return value;
    std::string text;
    if (const auto* span = std::get_if<Interval>(&value)) {
      const bool is_negative = span->months <= 0 && span->days <= 0 && span->microseconds <= 0;
      const auto part = [&](__int128 number) { return is_negative ? -number : number; };
      text = fmt::format("{}{}mo{}d{}us", is_negative ? "-" : "", part(span->months), part(span->days),
                         part(span->microseconds));
    } else {
      text = types_[column] == Type::bytea ? "0x" + to_hex(std::get<std::string>(value)) : std::get<std::string>(value);
      if (types_[column] == Type::jsonb && (text.starts_with('"') || text == "null")) return value;
    }
    std::string quoted;
    append_json_string(text, quoted);
    return quoted;
  }

  const proto::Sink& sink_;
  Columns columns_, key_columns_;
  std::vector<Type> types_;
  std::set<std::string> text_names_;
  const bool is_hash_;
};

Bytes index_prefix_of(const Entry& view, BytesView key) {
  Bytes prefix = layout::key_index(view.definition.store());
  ByteWriter(prefix).sized(key);
  return prefix;
}

Status add_to_key_index(const Entry& view, BytesView key, BytesView row, int64_t change, Overlay& overlay) {
  Bytes place = index_prefix_of(view, key).append(row);
  TRY(const std::optional<Bytes> before, overlay.get(place));
  const uint64_t weight = (before ? ByteReader(*before).varint() : 0) + static_cast<uint64_t>(change);
  return overlay.put(std::move(place), weight == 0 ? std::nullopt : std::optional(stored_value(weight)));
}

/// Gives the record the value of a row that still has its key, if the view can find one.
Status find_other_row(const Entry& view, const RecordForm& form, const Row& removed, const Overlay& overlay,
                      proto::Outgoing::Record& record) {
  const proto::Sink& sink = view.definition.sink();
  if (!sink.has_key_index() && !key_comes_first(sink)) return {};
  const Bytes identity = form.identity_of(removed, record);
  Bytes prefix = sink.has_key_index() ? index_prefix_of(view, identity) : layout::rows(view.definition.store());
  const size_t row_at = prefix.size();
  for (int column = 0; !sink.has_key_index() && column < sink.key_size(); ++column)
    append_key(removed[static_cast<size_t>(column)], prefix);
  return overlay.scan(prefix, after_prefix(prefix), [&](BytesView key, BytesView) {
    // Equal values may print differently.
    const Result<Row> row = decoded_row(view, key.substr(row_at));
    if (row && form.identity_of(*row, form.key_of(*row)) == identity) record.set_value(form.value_of(*row));
    return !record.has_value();
  });
}

Status add_upserts(const Entry& view, const SortedWeights& rows, const Overlay& overlay, OutboxWriter& out) {
  const RecordForm form(view);
  std::map<std::pair<bool, Bytes>, std::pair<proto::Outgoing::Record, BytesView>> by_key;
  for (const auto& [encoded, weight] : rows) {
    TRY(const Row row, decoded_row(view, encoded));
    const proto::Outgoing::Record key = form.key_of(row);
    auto& record =
        by_key.try_emplace({key.has_null_key(), form.identity_of(row, key)}, key, encoded).first->second.first;
    if (weight > 0) record.set_value(form.value_of(row));
  }
  std::vector<const proto::Outgoing::Record*> records;
  for (auto& [key, change] : by_key) {
    auto& [record, encoded] = change;
    if (!record.has_value()) {
      TRY(const Row removed, decoded_row(view, encoded));
      TRY_STATUS(find_other_row(view, form, removed, overlay, record));
    }
    records.push_back(&record);
  }
  // Without Sink.key_forms, a key that is deleted may be another spelling of one that is written.
  if (writes_to(view.definition.sink(), proto::Outside::DATABASES))
    std::ranges::partition(records, [](const proto::Outgoing::Record* each) { return !each->has_value(); });
  for (const proto::Outgoing::Record* record : records) TRY_STATUS(out.add(*record));
  return {};
}

Status add_outbox_copies(const Entry& view, const SortedWeights& rows, int sign, OutboxWriter& out) {
  const bool has_diff = !view.relation->only_appends && !writes_to(view.definition.sink(), proto::Outside::QUEUES);
  const RecordForm form(view);
  Columns columns = view.relation->columns;
  if (has_diff) columns.push_back({.name = "_diff", .type = Type::int4});
  for (const auto& [encoded, weight] : rows) {
    if ((weight < 0) != (sign < 0) || (weight < 0 && !has_diff)) continue;
    TRY(Row row, decoded_row(view, encoded));
    if (has_diff) row.emplace_back(int64_t{sign});
    proto::Outgoing::Record record;
    record.set_spread(static_cast<uint32_t>(xxh3(encoded)));
    if (has_diff)
      append_json_object(columns, row, *record.mutable_value());
    else
      record.set_value(form.value_of(row));
    for (int64_t left = weight; left != 0; left -= sign) TRY_STATUS(out.add(record));
  }
  return {};
}

}  // namespace

Result<std::vector<Bytes>> sink_keys_of(const Entry& view, const SortedWeights& rows) {
  if (view.definition.sink().key().empty()) return std::vector<Bytes>(rows.size());
  const RecordForm form(view);
  std::vector<Bytes> keys;
  for (const auto& [encoded, weight] : rows) {
    TRY(const Row row, decoded_row(view, encoded));
    keys.push_back(form.identity_of(row, form.key_of(row)));
  }
  return keys;
}

Status update_key_index(const Entry& view, const SortedWeights& rows, Overlay& overlay) {
  if (!view.definition.sink().has_key_index() || view.definition.sink().key().empty()) return {};
  TRY(const std::vector<Bytes> keys, sink_keys_of(view, rows));
  for (size_t i = 0; i < rows.size(); ++i)
    TRY_STATUS(add_to_key_index(view, keys[i], rows[i].first, rows[i].second, overlay));
  return {};
}

Status fill_outbox(const Entry& view, const SortedWeights& rows, WallTime now, proto::Progress& progress,
                   Overlay& overlay) {
  if (rows.empty()) return {};
  // A table keeps the write with the latest time, so that must grow whatever the leaders' clocks say.
  progress.set_outbox_time_us(std::max(now.us, progress.outbox_time_us() + 1));
  OutboxWriter out(view.definition.store(), progress, overlay);
  if (view.definition.sink().key().empty()) {
    TRY_STATUS(add_outbox_copies(view, rows, -1, out));
    TRY_STATUS(add_outbox_copies(view, rows, 1, out));
  } else {
    TRY_STATUS(add_upserts(view, rows, overlay, out));
  }
  return out.flush();
}

Status fill_outbox_in_order(const Entry& view, const SortedWeights& rows, WallTime now, proto::Progress& progress,
                            Overlay& overlay) {
  // All other sinks with a key keep only its last row.
  const proto::Sink& sink = view.definition.sink();
  if (rows.empty() || sink.key().empty() || sink.topic().empty())
    return fill_outbox(view, rows, now, progress, overlay);
  progress.set_outbox_time_us(std::max(now.us, progress.outbox_time_us() + 1));
  OutboxWriter out(view.definition.store(), progress, overlay);
  const RecordForm form(view);
  for (const auto& [encoded, weight] : rows) {
    TRY(const Row row, decoded_row(view, encoded));
    proto::Outgoing::Record record = form.key_of(row);
    record.set_value(form.value_of(row));
    for (int64_t copy = 0; copy < weight; ++copy) TRY_STATUS(out.add(record));
  }
  return out.flush();
}

Status refill_outbox(const Entry& view, WallTime now, proto::Progress& progress, Overlay& overlay) {
  const Bytes prefix = layout::rows(view.definition.store()), from = prefix + progress.resend_from();
  progress.clear_resend_from();
  std::vector<Bytes> page;
  size_t bytes = 0;
  TRY_STATUS(scan_unpacked(overlay, from, after_prefix(prefix), [&](BytesView key, BytesView) {
    if (bytes < page_bytes)
      bytes += page.emplace_back(key.substr(prefix.size())).size();
    else
      progress.set_resend_from(Bytes(key.substr(prefix.size())));
    return !progress.has_resend_from();
  }));
  SortedWeights rows;
  for (const Bytes& row : page) rows.emplace_back(row, 1);
  return fill_outbox(view, rows, now, progress, overlay);
}

bool needs_key_index(const proto::Definition& view) {
  // Different values may be joined to the same name.
  const bool joins_columns = writes_to(view.sink(), proto::Outside::KEYS) && view.sink().key_size() > 1;
  return !view.only_appends() && (!key_comes_first(view.sink()) || joins_columns || !view.sink().key_forms().empty());
}

}  // namespace asterism::streams
