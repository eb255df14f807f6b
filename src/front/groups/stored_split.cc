#include "front/groups/stored_split.h"

#include "engine/base/assert.h"
#include "front/groups/group_set_format.h"
#include "front/groups/split_defects.h"

namespace asterism::group_set {

constexpr size_t copy_bytes_wanted = 256 << 10, copy_records_max = 2048;
/// With more in the outbox the parent neither copies nor cuts. So this bounds what clients wait for.
constexpr uint64_t child_lag_bytes_max = 1 << 20;

static std::optional<uint64_t> digest_of(const std::optional<Bytes>& value) {
  return value ? std::optional(xxh3(*value)) : std::nullopt;
}

static Bytes records_end() { return Bytes(1, service_prefix[0] + 1); }

static bool is_full(const Copy& copy, size_t bytes) {
  return bytes >= copy_bytes_wanted || std::cmp_greater_equal(copy.records_size(), copy_records_max);
}

Status StoredSplit::apply(std::span<const Change> changes) {
  if (is_copying())
    for (const Change& change : changes) TRY_STATUS(note(change.key));
  return map_.apply(changes);
}

Status StoredSplit::write(BytesView key, std::optional<Bytes> value) {
  if (is_copying()) TRY_STATUS(note(key));
  return map_.write(key, std::move(value));
}

Status StoredSplit::add(BytesView key, Bytes value) {
  if (is_copying()) TRY_STATUS(note(key));
  return map_.add(key, std::move(value));
}

Status StoredSplit::note(BytesView key) {
  if (key >= copied_to_ || noted_.contains(key) || defects_.has(defect::split_without_changes)) return {};
  TRY(const std::optional<Bytes> before, map_.get(key));
  noted_.emplace(key, digest_of(before));
  return {};
}

Status StoredSplit::load() {
  noted_.clear();
  SplitState state;
  if (index_) TRY_STATUS(read_record(map_, make_key(KeyKind::split), state));
  depth_ = state.depth();
  copied_to_ = state.copied_to();
  last_copy_ = state.last_copy();
  held_up_us_ = state.held_up_us();
  return {};
}

Status StoredSplit::save() {
  SplitState state;
  state.set_depth(depth_);
  state.set_copied_to(copied_to_);
  state.set_last_copy(last_copy_);
  state.set_held_up_us(held_up_us_);
  return map_.write(make_key(KeyKind::split), state.SerializeAsString());
}

Status StoredSplit::set_depth(uint32_t depth) {
  ASSERT(index_ && depth > depth_ && noted_.empty());
  depth_ = depth;
  copied_to_.clear();
  last_copy_ = 0;
  held_up_us_ = 0;
  return save();
}

/// No command of a service begins with a zero: protobuf has no such field.
Status StoredSplit::send(const Copy& copy) {
  return outbox_.add(child(), '\0' + copy.SerializeAsString(), lane_bytes_max);
}

bool StoredSplit::has_copied_all() const { return copied_to_ == end_key(KeyKind::due); }

Status StoredSplit::measure_some(Measured& measured) const {
  const Bytes from = std::max({Bytes(service_prefix), copied_to_, measured.next});
  measured.is_complete = true;
  if (from >= records_end()) return {};
  const uint64_t enough_bytes = measured.bytes + copy_bytes_wanted;
  return map_.scan(from, records_end(), [&](BytesView key, BytesView value) {
    measured.is_complete = measured.bytes < enough_bytes;
    if (measured.is_complete)
      measured.bytes += key.size() + value.size();
    else
      measured.next = key;
    return measured.is_complete;
  });
}

Result<StoredSplit::Progress> StoredSplit::copy_some() {
  TRY(const Lane lane, outbox_.lane_to(child()));
  if (lane.bytes() > child_lag_bytes_max) return Progress::waits;
  if (has_copied_all()) return lane.delivered() >= last_copy_ ? Progress::may_cut : Progress::waits;

  Copy copy;
  copy.set_from(copied_to_.empty() ? Bytes(service_prefix) : copied_to_);
  const Bytes timers = make_key(KeyKind::timer);
  const Bytes part_end = copy.from() < records_end() ? records_end() : end_key(KeyKind::due);
  copy.set_to(part_end);
  size_t bytes = 0;
  TRY_STATUS(map_.scan(copy.from(), part_end, [&](BytesView key, BytesView value) {
    if (is_full(copy, bytes)) {
      copy.set_to(Bytes(key));
      return false;
    }
    Copy::Record& record = *copy.add_records();
    record.set_key(Bytes(key));
    record.set_value(Bytes(value));
    bytes += key.size() + value.size();
    return true;
  }));
  if (copy.from() >= timers && defects_.has(defect::split_without_timers)) copy.clear_records();
  TRY_STATUS(send(copy));
  copied_to_ = copy.to() == records_end() ? timers : copy.to();
  last_copy_ = lane.added() + 1;
  TRY_STATUS(save());
  return Progress::copied_some;
}

Status StoredSplit::send_changes() {
  if (noted_.empty()) return {};
  const Status sent = send_noted();
  noted_.clear();
  if (sent || sent.error().code != ErrorCode::overloaded) return sent;
  // Each range replaces what the child has there, so it may keep what is outdated now.
  copied_to_.clear();
  held_up_us_ = 0;
  return save();
}

Status StoredSplit::send_noted() {
  Copy copy;
  size_t bytes = 0;
  for (const auto& [key, before] : noted_) {
    TRY(std::optional<Bytes> value, map_.get(key));
    if (digest_of(value) == before) continue;
    Copy::Record& record = *copy.add_records();
    record.set_key(key);
    if (value) record.set_value(std::move(*value));
    bytes += key.size() + record.value().size();
    if (!is_full(copy, bytes)) continue;
    TRY_STATUS(send(std::exchange(copy, {})));
    bytes = 0;
  }
  return copy.records().empty() ? Status() : send(copy);
}

Status StoredSplit::cut() {
  Copy last;
  last.set_is_last(true);
  TRY_STATUS(send(last));
  return set_depth(depth_ + 1);
}

Status StoredSplit::hold_up(WallTime now) {
  if (held_up_for(now)) return {};
  held_up_us_ = now.us;
  return save();
}

std::optional<Duration> StoredSplit::held_up_for(WallTime now) const {
  // After the clock has stepped back, the next hold_up() counts as the first.
  if (held_up_us_ == 0 || now.us < held_up_us_) return std::nullopt;
  return (now.us - held_up_us_) * 1us;
}

Result<bool> StoredSplit::receive(BytesView command) {
  // A parent that has lost its data splits again.
  if (!is_incomplete()) return false;
  Copy copy;
  TRY_STATUS(parse_into(command.substr(1), copy));
  std::vector<Change> changes;
  if (!copy.to().empty())
    TRY_STATUS(map_.scan(copy.from(), copy.to(), [&](BytesView key, BytesView) {
      changes.push_back({Bytes(key), std::nullopt});
      return true;
    }));
  for (Copy::Record& record : *copy.mutable_records())
    changes.push_back(
        {record.key(), record.has_value() ? std::optional(std::move(*record.mutable_value())) : std::nullopt});
  TRY_STATUS(map_.apply(changes));
  if (copy.is_last()) TRY_STATUS(set_depth(splits_.first_depth_of(*index_)));
  return copy.is_last();
}

}  // namespace asterism::group_set
