#include "services/streams/flow/outbox.h"

#include "engine/base/hash.h"
#include "services/streams/flow/layout.h"
#include "services/streams/flow/limits.h"
#include "services/streams/records/json_rows.h"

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

Result<Row> decoded_row(BytesView encoded) {
  ByteReader in(encoded);
  return read_row(in);
}

Status add_upserts(const Entry& view, const SortedWeights& rows, OutboxWriter& out) {
  const Columns& columns = view.relation->columns;
  Columns key_columns;
  for (const uint32_t column : view.definition.sink().key()) key_columns.push_back(columns[column]);
  std::map<Bytes, proto::Outgoing::Record> by_key;
  for (const auto& [encoded, weight] : rows) {
    TRY(const Row row, decoded_row(encoded));
    Row key_values;
    for (const uint32_t column : view.definition.sink().key()) key_values.push_back(row[column]);
    Bytes key;
    append_json_object(key_columns, key_values, key);
    proto::Outgoing::Record& record = by_key[key];
    record.set_key(key);
    if (weight < 0) continue;
    record.clear_value();
    append_json_object(columns, row, *record.mutable_value());
  }
  for (const auto& [key, record] : by_key) TRY_STATUS(out.add(record));
  return {};
}

Status add_outbox_copies(const Entry& view, const SortedWeights& rows, int sign, OutboxWriter& out) {
  Columns columns = view.relation->columns;
  if (!view.relation->only_appends) columns.push_back({.name = "_diff", .type = Type::int4});
  for (const auto& [encoded, weight] : rows) {
    if ((weight < 0) != (sign < 0)) continue;
    TRY(Row row, decoded_row(encoded));
    if (!view.relation->only_appends) row.emplace_back(int64_t{sign});
    proto::Outgoing::Record record;
    record.set_spread(static_cast<uint32_t>(xxh3(encoded)));
    append_json_object(columns, row, *record.mutable_value());
    for (int64_t left = weight; left != 0; left -= sign) TRY_STATUS(out.add(record));
  }
  return {};
}

}  // namespace

SqlStatus fill_outbox(const Entry& view, const SortedWeights& rows, WallTime now, proto::Progress& progress,
                      Overlay& overlay) {
  if (rows.empty()) return {};
  // A table keeps the write with the latest time, so that must grow whatever the leaders' clocks say.
  progress.set_outbox_time_us(std::max(now.us, progress.outbox_time_us() + 1));
  OutboxWriter out(view.definition.store(), progress, overlay);
  if (view.definition.sink().key().empty()) {
    TRY_STATUS(add_outbox_copies(view, rows, -1, out));
    TRY_STATUS(add_outbox_copies(view, rows, 1, out));
  } else {
    TRY_STATUS(add_upserts(view, rows, out));
  }
  return out.flush();
}

}  // namespace asterism::streams
