#include "services/streams/dataflow/change_store.h"

#include "services/streams/types/work_meter.h"

namespace asterism::streams {

SqlStatus SortedChanges::add(const Change& change) {
  Bytes key;
  for (const SortKey& sort_key : order_) append_key(change.row[sort_key.column], key, sort_key.direction);
  const auto order_bytes = static_cast<uint32_t>(key.size());
  append_row(change.row, key);
  ByteWriter(key).u32_le(order_bytes);
  TRY_STATUS(charge_work(key.size()));
  TRY_STATUS(weights_.put(std::move(key), value_of_weight(change.weight)));
  return {};
}

SqlResult<Changes> SortedChanges::read(Position& position, uint64_t bytes) {
  constexpr BytesView after_all_rows = "\xff";
  Changes changes;
  uint64_t read_bytes = 0;
  std::optional<Bytes> next;
  Status decoded;
  TRY_STATUS(weights_.scan(position.key, after_all_rows, [&](BytesView key, BytesView value) {
    if (read_bytes >= bytes && !changes.empty()) {
      next = key;
      return false;
    }
    const int64_t weight = weight_of_value(value);
    position.has_seen_retraction |= weight < 0;
    if ((weight < 0) != position.is_at_retractions) return true;
    ByteReader in(key.substr(load_little_endian<uint32_t>(&key[key.size() - sizeof(uint32_t)])));
    Result<Row> row = read_row(in);
    if (!row) {
      decoded = fail(row.error());
      return false;
    }
    read_bytes += memory_of(*row);
    changes.push_back({.row = std::move(*row), .weight = weight});
    return true;
  }));
  TRY_STATUS(decoded);
  position.key = next.value_or(Bytes());
  if (next) return changes;
  position.has_ended = position.is_at_retractions || !position.has_seen_retraction;
  position.is_at_retractions = true;
  return changes;
}

SqlStatus ChangesInFile::add(const Change& change) {
  Bytes key;
  ByteWriter(key).u64_be(run_->pairs());
  value_.clear();
  ByteWriter(value_).u64_le(static_cast<uint64_t>(change.weight));
  append_row(change.row, value_);
  TRY_STATUS(charge_work(row_work + value_.size()));
  TRY_STATUS(run_->add(key, value_));
  return {};
}

SqlResult<Changes> ChangesInFile::read(Position& position, uint64_t bytes) {
  if (!std::exchange(is_finished_, true)) TRY_STATUS(run_->finish());
  Changes changes;
  TRY_STATUS(run_->seek(position.key));
  for (uint64_t read_bytes = 0; run_->is_valid() && (read_bytes < bytes || changes.empty());) {
    ByteReader in(run_->value());
    const auto weight = static_cast<int64_t>(in.u64_le());
    TRY(Row row, read_row(in));
    read_bytes += memory_of(row);
    changes.push_back({.row = std::move(row), .weight = weight});
    TRY_STATUS(run_->next());
  }
  position.has_ended = !run_->is_valid();
  if (!position.has_ended) position.key = run_->key();
  return changes;
}

SqlStatus check_errors(ChangeStore& errors) {
  for (ChangeStore::Position position; !position.has_ended;) {
    TRY(const Changes first, errors.read(position, 1));
    if (first.empty()) continue;
    TRY_STATUS(change_count(first[0].weight, 0));
    return std::unexpected(error_of_row(first[0].row));
  }
  return {};
}

}  // namespace asterism::streams
