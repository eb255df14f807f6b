#include "front/groups/stored_timers.h"

#include "engine/base/assert.h"
#include "front/groups/group_set_format.h"

namespace asterism::group_set {

/// Later than every timer.
constexpr int64_t no_timer_us = INT64_MAX;

static Bytes timer_key(int64_t time_us, BytesView name = {}) {
  ASSERT(time_us >= 0);
  return make_key(KeyKind::timer, {static_cast<uint64_t>(time_us)}, name);
}

StoredTimers::StoredTimers(OrderedMap& map) : map_(map), first_key_(timer_key(no_timer_us)) {}

void StoredTimers::load() { first_key_ = timer_key(0); }

WallTime StoredTimers::none_before() const { return {static_cast<int64_t>(number_in(first_key_))}; }

Status StoredTimers::set(BytesView name, WallTime time, BytesView command) {
  if (name.size() > timer_name_bytes_max)
    return fail(ErrorCode::too_large, "a timer's name has {} bytes; the limit is {}", name.size(),
                timer_name_bytes_max);
  TRY_STATUS(check_size("a timer's command", command));
  TRY_STATUS(cancel(name));
  const int64_t us = std::clamp<int64_t>(time.us, 0, no_timer_us - 1);
  Bytes key = timer_key(us, name);
  if (key < first_key_) first_key_ = key;
  TRY_STATUS(map_.write(make_key(KeyKind::due, {}, name), encode_number(us)));
  return map_.write(std::move(key), Bytes(command));
}

Status StoredTimers::cancel(BytesView name) {
  Bytes due_key = make_key(KeyKind::due, {}, name);
  Number time;
  TRY(const bool is_set, read_record(map_, due_key, time));
  if (!is_set) return {};
  TRY_STATUS(map_.write(make_key(KeyKind::timer, {time.value()}, name), std::nullopt));
  return map_.write(std::move(due_key), std::nullopt);
}

Result<std::optional<WallTime>> StoredTimers::first() {
  const Bytes end = timer_key(no_timer_us);
  Bytes found = end;
  TRY_STATUS(map_.scan(first_key_, end, [&](BytesView key, BytesView) {
    found = key;
    return false;
  }));
  first_key_ = std::move(found);
  if (first_key_ == end) return std::nullopt;
  return none_before();
}

Result<std::vector<Bytes>> StoredTimers::due(WallTime now, size_t most) const {
  std::vector<Bytes> names;
  if (now < none_before()) return names;
  const Bytes end = timer_key(std::min(now.us, no_timer_us - 1) + 1);
  TRY_STATUS(map_.scan(first_key_, end, [&](BytesView key, BytesView) {
    names.emplace_back(key.substr(key_prefix_bytes + sizeof(uint64_t)));
    return names.size() < most;
  }));
  return names;
}

Result<std::optional<Bytes>> StoredTimers::take(BytesView name, WallTime now) {
  Bytes due_key = make_key(KeyKind::due, {}, name);
  Number time;
  TRY(const bool is_set, read_record(map_, due_key, time));
  if (!is_set || static_cast<int64_t>(time.value()) > now.us) return std::nullopt;
  Bytes key = make_key(KeyKind::timer, {time.value()}, name);
  TRY(auto command, map_.get(key));
  TRY_STATUS(map_.write(std::move(key), std::nullopt));
  TRY_STATUS(map_.write(std::move(due_key), std::nullopt));
  return command;
}

}  // namespace asterism::group_set
