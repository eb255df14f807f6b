#include "services/streams/dataflow/keyed_changes.h"

#include <algorithm>
#include <boost/unordered/unordered_flat_map.hpp>

#include "services/streams/dataflow/graph.h"
#include "services/streams/types/work_meter.h"

namespace asterism::streams {

namespace {

/// Sorts halves and merges them, because std::sort cannot be stopped.
SqlStatus sort_by_bytes(std::span<EncodedChange> changes) {
  constexpr size_t sorted_at_once_max = 16 << 10;
  if (changes.size() <= sorted_at_once_max) {
    std::ranges::sort(changes, {}, &EncodedChange::bytes);
    return charge_work(changes.size() * row_work);
  }
  const size_t half = changes.size() / 2;
  TRY_STATUS(sort_by_bytes(changes.first(half)));
  TRY_STATUS(sort_by_bytes(changes.subspan(half)));
  std::vector<EncodedChange> lefts;
  lefts.reserve(half);
  std::ranges::move(changes.first(half), std::back_inserter(lefts));
  size_t merged = 0, right = half;
  for (EncodedChange& left : lefts) {
    TRY_STATUS(charge_work(row_work));
    while (right < changes.size() && changes[right].bytes < left.bytes) changes[merged++] = std::move(changes[right++]);
    changes[merged++] = std::move(left);
  }
  return {};
}

}  // namespace

SqlResult<std::vector<KeyGroup>> group_by_key(std::span<const Change> changes, std::span<const uint32_t> columns) {
  std::vector<KeyGroup> groups;
  boost::unordered_flat_map<Bytes, size_t> places;
  Bytes key;
  for (const Change& change : changes) {
    if (change.weight == 0) continue;
    key.clear();
    for (const uint32_t column : columns) append_key(change.row[column], key);
    TRY_STATUS(charge_work(row_work + key.size()));
    const auto [found, is_new] = places.try_emplace(key, groups.size());
    if (is_new) groups.push_back({.key = key});
    groups[found->second].changes.push_back(&change);
  }
  return groups;
}

SqlStatus sort_and_merge(std::vector<EncodedChange>& changes) {
  TRY_STATUS(sort_by_bytes(changes));
  for (size_t place = 1; place < changes.size(); ++place) {
    EncodedChange& previous = changes[place - 1];
    if (previous.bytes != changes[place].bytes) continue;
    TRY(changes[place].weight, add_weights(previous.weight, changes[place].weight));
    previous.weight = 0;
  }
  std::erase_if(changes, [](const EncodedChange& change) { return change.weight == 0; });
  return {};
}

KeyedRowCodec::KeyedRowCodec(std::span<const Type> types, std::span<const uint32_t> key_columns)
    : width_(types.size()), key_columns_(key_columns) {
  for (uint32_t column = 0; column < types.size(); ++column) {
    const bool is_key = std::ranges::find(key_columns, column) != key_columns.end();
    if (!is_key || has_spellings(types[column])) stored_columns_.push_back(column);
  }
  stored_types_ = types_at(types, stored_columns_);
  scratch_.resize(stored_columns_.size());
}

void KeyedRowCodec::append(const Row& row, Bytes& out) {
  for (size_t place = 0; place < stored_columns_.size(); ++place) scratch_[place] = row[stored_columns_[place]];
  encoded_.clear();
  append_row(scratch_, encoded_);
  out += encoded_;
}

SqlResult<Row> KeyedRowCodec::decode(BytesView bytes, const Row& sample,
                                     std::span<const uint32_t> sample_key_columns) const {
  ByteReader in(bytes);
  TRY(Row stored, read_row(in));
  if (!in.at_end()) read_count(in);  // the tag
  if (in.failed() || !in.at_end() || !is_of_types(stored, stored_types_)) return corrupt_state();
  // No column was left out.
  if (stored.size() == width_) return stored;
  Row row(width_);
  for (size_t key = 0; key < key_columns_.size(); ++key) row[key_columns_[key]] = sample[sample_key_columns[key]];
  for (size_t place = 0; place < stored.size(); ++place) row[stored_columns_[place]] = std::move(stored[place]);
  return row;
}

}  // namespace asterism::streams
