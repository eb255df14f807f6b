#include "services/keys/zookeeper/change_log.h"

#include <algorithm>

#include "engine/base/assert.h"
#include "services/keys/zookeeper/limits.h"

namespace asterism::keys::zookeeper {

static size_t weight_of_change(const proto::Change& change) {
  return change.path().size() + change.acl().size() + change_overhead_bytes;
}

void ChangeLog::add(proto::Change change) {
  ASSERT(change.zxid() >= latest());
  bytes_ += weight_of_change(change);
  changes_.push_back(std::move(change));
  while (bytes_ > recent_change_bytes_max) {
    forgotten_through_ = std::max(forgotten_through_, changes_.front().zxid());
    bytes_ -= weight_of_change(changes_.front());
    changes_.pop_front();
  }
}

void ChangeLog::append(ChangeLog later) {
  forgotten_through_ = std::max(forgotten_through_, later.forgotten_through_);
  for (proto::Change& change : later.changes_) add(std::move(change));
}

void ChangeLog::tell_after(int64_t zxid, proto::Answer& answer) const {
  if (zxid < forgotten_through_) return answer.set_has_forgotten_changes(true);
  const auto first = std::ranges::upper_bound(changes_, zxid, {}, &proto::Change::zxid);
  for (auto change = first; change != changes_.end(); ++change) *answer.add_changes() = *change;
}

}  // namespace asterism::keys::zookeeper
