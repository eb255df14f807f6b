#include "services/streams/spill/spilling_map.h"

#include "engine/base/assert.h"
#include "engine/base/hash.h"
#include "services/streams/types/work_meter.h"

namespace asterism::streams {

namespace {

/// What a node of a std::map with two strings takes beside their bytes.
constexpr size_t map_node_bytes = 112;
/// So many runs of about one size are merged, also if nothing reads them.
constexpr size_t runs_per_tier = 16;
/// The filter takes this part of the memory.
constexpr uint64_t filter_part = 4;
/// A seek, and the merging of a pair beside its bytes, take as long as the merging of so many bytes.
constexpr uint64_t seek_cost = 2048, merged_pair_cost = 128;

}  // namespace

SpillingMap::Mark SpillingMap::mark_of(BytesView key) const {
  const uint64_t hash = xxh3(key);
  const auto bit = [&](int shift) { return uint64_t{1} << (hash >> shift & 63); };
  return {.word = (hash >> 18) % filter_.size(), .bits = bit(0) | bit(6) | bit(12)};
}

Result<std::optional<Bytes>> SpillingMap::get(BytesView key) const {
  ASSERT(fold_ == Fold::newest);
  const auto unless_absent = [](BytesView value) { return value.empty() ? std::nullopt : std::optional<Bytes>(value); };
  if (const auto held = held_.find(key); held != held_.end()) return unless_absent(held->second);
  if (runs_.empty()) return std::nullopt;
  if (const Mark mark = mark_of(key); (filter_[mark.word] & mark.bits) != mark.bits) return std::nullopt;
  TRY_STATUS(merge_if_worthwhile());
  for (auto stored = runs_.rbegin(); stored != runs_.rend(); ++stored) {
    Run& run = *stored->run;
    TRY_STATUS(run.seek(key));
    if (run.is_valid() && run.key() == key) return unless_absent(run.value());
    // A merge would save only the seeks that find nothing.
    ++stored->seeks;
  }
  return std::nullopt;
}

Status SpillingMap::scan(BytesView from, BytesView to, const Visit& visit) const {
  TRY_STATUS(merge_if_worthwhile());
  MergedRuns merged(fold_);
  for (Stored& stored : runs_) {
    TRY_STATUS(stored.run->seek(from));
    ++stored.seeks;
    if (stored.run->is_valid() && stored.run->key() < to) merged.add(*stored.run);
  }
  TRY_STATUS(merged.next());
  auto held = held_.lower_bound(from);
  for (bool goes_on = true; goes_on;) {
    const bool has_held = held != held_.end() && held->first < to;
    const bool has_merged = merged.is_valid() && merged.key() < to;
    if (has_held && (!has_merged || held->first < merged.key())) {
      goes_on = held->second.empty() || visit(held->first, held->second);
      ++held;
      continue;
    }
    if (!has_merged) break;
    BytesView value = merged.value();
    Bytes folded;
    if (has_held && held->first == merged.key()) {
      folded = held->second;
      TRY_STATUS(fold_into(folded, value, fold_));
      value = folded;
      ++held;
    }
    goes_on = value.empty() || visit(merged.key(), value);
    if (goes_on) TRY_STATUS(merged.next());
  }
  return {};
}

Status SpillingMap::apply(std::span<const Change> changes) {
  for (const Change& change : changes) {
    ASSERT(!change.value || !change.value->empty());
    TRY_STATUS(put(change.key, change.value.value_or(Bytes())));
  }
  return {};
}

Status SpillingMap::put(Bytes key, Bytes value) {
  if (!count_work(row_work)) return fail(ErrorCode::closed, "the computation was stopped");
  const auto [held, is_new] = held_.try_emplace(std::move(key));
  const size_t node_bytes = map_node_bytes + held->first.size();
  if (!is_new) {
    TRY_STATUS(fold_into(value, held->second, fold_));
    held_bytes_ -= node_bytes + held->second.size();
  }
  const bool hides_stored = fold_ == Fold::newest && !runs_.empty();
  if (value.empty() && !hides_stored) {
    held_.erase(held);
    return {};
  }
  held_bytes_ += node_bytes + value.size();
  held->second = std::move(value);
  if (spill_.folder == nullptr || memory_bytes() <= spill_.bytes_max) return {};
  return write_held();
}

Status SpillingMap::write_held() {
  if (fold_ == Fold::newest && filter_.empty()) filter_.resize(spill_.bytes_max / filter_part / sizeof(uint64_t) + 1);
  TRY(std::unique_ptr<Run> run, Run::create(*spill_.folder));
  for (const auto& [key, value] : held_) {
    TRY_STATUS(run->add(key, value));
    if (fold_ != Fold::newest) continue;
    const Mark mark = mark_of(key);
    filter_[mark.word] |= mark.bits;
  }
  TRY_STATUS(run->finish());
  runs_.push_back({.run = std::move(run), .writes = 1});
  held_.clear();
  held_bytes_ = 0;
  while (runs_.size() >= runs_per_tier) {
    const size_t first = runs_.size() - runs_per_tier;
    if (runs_[first].writes >= runs_.back().writes * runs_per_tier) break;
    TRY_STATUS(merge_from(first));
  }
  return {};
}

/// Replaces that run and the newer ones by one.
Status SpillingMap::merge_from(size_t first) const {
  Stored whole;
  MergedRuns merged(fold_);
  for (const Stored& stored : std::span(runs_).subspan(first)) {
    TRY_STATUS(stored.run->seek({}));
    merged.add(*stored.run);
    whole.writes += stored.writes;
    whole.seeks += stored.seeks;
  }
  TRY(whole.run, Run::create(*spill_.folder));
  const bool keeps_absent = fold_ == Fold::newest && first > 0;
  TRY_STATUS(merged.next());
  while (merged.is_valid()) {
    if (keeps_absent || !merged.value().empty()) TRY_STATUS(whole.run->add(merged.key(), merged.value()));
    TRY_STATUS(merged.next());
  }
  TRY_STATUS(whole.run->finish());
  runs_.resize(first);
  runs_.push_back(std::move(whole));
  return {};
}

/// A run is merged with the newer ones once the seeks in those have taken as long as the merge will.
Status SpillingMap::merge_if_worthwhile() const {
  uint64_t cost = 0, wasted = 0;
  size_t first = runs_.size();
  for (size_t place = runs_.size(); place-- > 0;) {
    const Stored& stored = runs_[place];
    cost += stored.run->bytes() + stored.run->pairs() * merged_pair_cost;
    if (wasted >= cost) first = place;
    wasted += stored.seeks * seek_cost;
  }
  if (first == runs_.size()) return {};
  return merge_from(first);
}

}  // namespace asterism::streams
