// The encoding is varints: next() - start(), and for each run of pending records with as many deliveries: the offsets
// between it and the run before, its length, the deliveries. It is empty if nothing is pending.
#include "services/log/shares/share_partition.h"

#include <algorithm>

#include "engine/base/assert.h"

#include "services/log/group_settings.h"

namespace asterism::log {

namespace {

Acknowledgement kind_at(const AcknowledgedRange& range, uint64_t offset) {
  return range.kinds[range.kinds.size() == 1 ? 0 : offset - static_cast<uint64_t>(range.first)];
}

}  // namespace

bool SharePartition::Pending::was_released_by(Holder one) const {
  return one != nobody && std::ranges::count(releasers, static_cast<uint32_t>(one)) > 0;
}

bool SharePartition::Pending::is_free_for(Holder one) const {
  return holder == nobody && (until == Instant() || !was_released_by(one));
}

void SharePartition::Pending::hand_over(const Handover& handover) {
  if (!was_released_by(holder)) {
    std::shift_right(releasers.begin(), releasers.end(), 1);
    releasers[0] = static_cast<uint32_t>(holder);
  }
  holder = nobody;
  const bool all_have_released =
      std::ranges::all_of(handover.fetchers, [&](Holder each) { return was_released_by(each); });
  until = all_have_released ? Instant() : handover.until;
}

SharePartition::SharePartition(uint64_t start, BytesView encoded) : next_(start) {
  if (encoded.empty() || decode(encoded)) return;
  next_ = start;
  pending_.clear();
}

bool SharePartition::decode(BytesView encoded) {
  ByteReader in(encoded);
  uint64_t at = next_;
  const uint64_t span = in.varint();
  if (span > INT64_MAX - next_) return false;
  next_ += span;
  while (!in.at_end() && !in.failed()) {
    const uint64_t skipped = in.varint(), length = in.varint(), deliveries = in.varint();
    if (skipped > next_ - at || length > next_ - at - skipped) return false;
    if (length > ShareSettings::pending_most - pending_.size() || deliveries == 0 || deliveries > INT16_MAX)
      return false;
    at += skipped;
    for (const uint64_t end = at + length; at < end; ++at)
      pending_.push_back({.offset = at, .deliveries = static_cast<int16_t>(deliveries)});
  }
  return !in.failed();
}

Bytes SharePartition::encode() const {
  Bytes bytes;
  if (pending_.empty()) return bytes;
  ByteWriter out(bytes);
  uint64_t at = start();
  out.varint(next_ - at);
  const auto ends_run = [](const Pending& a, const Pending& b) {
    return b.offset != a.offset + 1 || b.deliveries != a.deliveries;
  };
  for (auto first = pending_.begin(); first != pending_.end();) {
    auto last = std::adjacent_find(first, pending_.end(), ends_run);
    if (last == pending_.end()) --last;
    out.varint(first->offset - at);
    at = last->offset + 1;
    out.varint(at - first->offset);
    out.varint(static_cast<uint64_t>(first->deliveries));
    first = last + 1;
  }
  return bytes;
}

uint64_t SharePartition::lag(uint64_t first, uint64_t end) const {
  const auto kept = std::ranges::lower_bound(pending_, first, {}, &Pending::offset);
  return static_cast<uint64_t>(pending_.end() - kept) + end - std::min(end, std::max(next_, first));
}

std::span<SharePartition::Pending> SharePartition::within(uint64_t first, uint64_t end) {
  return {std::ranges::lower_bound(pending_, first, {}, &Pending::offset),
          std::ranges::lower_bound(pending_, end, {}, &Pending::offset)};
}

void SharePartition::remove_done() {
  if (std::erase_if(pending_, [](const Pending& record) { return record.deliveries == 0; }) > 0) ++changes_;
  if (pending_.size() < pending_.capacity() / 4) pending_.shrink_to_fit();
}

std::vector<uint64_t> SharePartition::tidy(Instant now, uint64_t log_start, int16_t deliveries_max) {
  std::vector<uint64_t> exhausted;
  for (Pending& record : pending_) {
    if (record.until <= now) {
      record.holder = nobody;
      record.until = {};
    }
    if (record.holder != nobody) continue;
    if (record.deliveries >= deliveries_max) exhausted.push_back(record.offset);
    if (record.deliveries >= deliveries_max || record.offset < log_start) record.deliveries = 0;
  }
  remove_done();
  if (next_ >= log_start) return exhausted;
  next_ = log_start;
  ++changes_;
  return exhausted;
}

std::optional<uint64_t> SharePartition::wanted(size_t pending_max, Holder holder) const {
  const auto unlocked =
      std::ranges::find_if(pending_, [&](const Pending& record) { return record.is_free_for(holder); });
  if (unlocked != pending_.end()) return unlocked->offset;
  return pending_.size() < pending_max ? std::optional(next_) : std::nullopt;
}

/// `has_begun`: a record of this batch was taken.
bool SharePartition::take(Pending& record, Taking& taking, bool& has_begun) {
  const bool goes_alone = taking.deliveries_max > 2 && record.deliveries + 1 >= taking.deliveries_max;
  const bool has_room = taking.records_left > 0 || (taking.whole_batches && has_begun);
  if (!has_room || (goes_alone && !taking.acquired.empty())) taking.is_done = true;
  if (taking.is_done) return false;
  taking.is_done = goes_alone;
  has_begun = true;
  --taking.records_left;
  ++record.deliveries;
  record.holder = taking.holder;
  record.until = taking.until;
  ++changes_;
  const auto offset = static_cast<int64_t>(record.offset);
  AcquiredRange* const last = taking.acquired.empty() ? nullptr : &taking.acquired.back();
  if (last != nullptr && last->last + 1 == offset && last->deliveries == record.deliveries)
    last->last = offset;
  else
    taking.acquired.push_back({.first = offset, .last = offset, .deliveries = record.deliveries});
  return true;
}

void SharePartition::take_new(const Batch& batch, Taking& taking, bool& has_begun) {
  const uint64_t before = next_;
  for (; next_ < batch.end; ++next_) {
    if (batch.records) {
      const auto following = std::ranges::lower_bound(*batch.records, next_);
      next_ = following == batch.records->end() ? batch.end : std::min(*following, batch.end);
    }
    if (next_ == batch.end || pending_.size() >= taking.pending_max) break;
    Pending record{.offset = next_};
    if (!take(record, taking, has_begun)) break;
    pending_.push_back(record);
  }
  if (next_ != before) ++changes_;
}

bool SharePartition::offer(const Batch& batch, Taking& taking) {
  ASSERT(taking.holder != nobody && taking.pending_max <= ShareSettings::pending_most);
  bool has_begun = false, lacks_records = false;
  for (Pending& record : within(batch.first, batch.end)) {
    if (!record.is_free_for(taking.holder)) continue;
    // A compaction has removed it since its last delivery.
    if (batch.records && !std::ranges::binary_search(*batch.records, record.offset)) {
      record.deliveries = 0;
      lacks_records = true;
    } else if (record.deliveries < taking.deliveries_max && !take(record, taking, has_begun)) {
      break;
    }
  }
  if (lacks_records) remove_done();
  if (next_ >= batch.first) take_new(batch, taking, has_begun);
  if (taking.records_left <= 0) taking.is_done = true;
  return has_begun;
}

LogError SharePartition::check(Holder holder, std::span<const AcknowledgedRange> ranges) {
  int64_t previous = -1;
  for (const AcknowledgedRange& range : ranges) {
    if (range.first <= previous || range.last < range.first) return LogError::invalid_acknowledgement;
    previous = range.last;
    const auto first = static_cast<uint64_t>(range.first), end = static_cast<uint64_t>(range.last) + 1;
    if (range.kinds.size() != 1 && range.kinds.size() != end - first) return LogError::invalid_acknowledgement;
    uint64_t named = 0;  // records; a gap need not be held
    for (const Acknowledgement kind : range.kinds) {
      if (kind < Acknowledgement::gap || kind > Acknowledgement::renew) return LogError::invalid_acknowledgement;
      if (kind != Acknowledgement::gap) named += range.kinds.size() == 1 ? end - first : 1;
    }
    const auto held = std::ranges::count_if(within(first, end), [&](const Pending& record) {
      return record.holder == holder && kind_at(range, record.offset) != Acknowledgement::gap;
    });
    if (static_cast<uint64_t>(held) != named) return LogError::record_not_held;
  }
  return LogError::none;
}

LogError SharePartition::acknowledge(Holder holder, std::span<const AcknowledgedRange> ranges, Instant until,
                                     const Handover& handover) {
  if (const LogError error = check(holder, ranges); error != LogError::none) return error;
  for (const AcknowledgedRange& range : ranges)
    for (Pending& record : within(static_cast<uint64_t>(range.first), static_cast<uint64_t>(range.last) + 1)) {
      if (record.holder != holder) continue;
      const Acknowledgement kind = kind_at(range, record.offset);
      if (kind == Acknowledgement::renew)
        record.until = until;
      else if (kind == Acknowledgement::release)
        record.hand_over(handover);
      else
        record.deliveries = 0;
    }
  remove_done();
  return LogError::none;
}

void SharePartition::release(Holder holder) {
  for (Pending& record : pending_) {
    if (record.holder != holder) continue;
    record.holder = nobody;
    record.until = {};
  }
}

bool SharePartition::is_held_by(Holder holder) const {
  return std::ranges::find(pending_, holder, &Pending::holder) != pending_.end();
}

}  // namespace asterism::log
