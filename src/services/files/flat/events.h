// The events that wait in one group until their topics have them. Each is stored by the command that causes it. Pure.
//
// The events of one bucket for one topic are a **lane**. Each lane is delivered in order, and no lane holds up another.
#pragma once

#include "services/files/flat/records.h"

namespace asterism::flat {

using files::proto::ObjectEvent;

class Events {
 public:
  /// The limit on waiting events of one bucket in one group. All replicas have to agree on it.
  static constexpr uint64_t waiting_max = 10'000;

  /// The map must outlive this object.
  explicit Events(OrderedMap& map) : map_(map) {}

  /// Fails with overloaded if the command's events have no room. Call it before the command changes anything.
  Status check_room(const ObjectStep& step) const;
  /// Stores those of the command's events that match its outcome.
  Status add(const ObjectStep& step, const ObjectAnswer& outcome, WallTime now);
  /// Removes events that were read.
  Status forget(const ObjectStep::ForgetEvents& step);
  /// Returns the first `max` events of the next lane after that of `after`, or of the first lane if `after` is null.
  Result<std::vector<ObjectEvent>> read_lane(const ObjectEvent* after, size_t max) const;

 private:
  Result<uint64_t> number_at(BytesView key) const;

  OrderedMap& map_;
};

}  // namespace asterism::flat
