// Planted bugs: each breaks one rule that the checkers of the simulator must see broken. A product node has none.
// Each service has its own in its folder's defects.h, and lists them in its descriptor.
#pragma once

#include <algorithm>
#include <string_view>
#include <vector>

namespace asterism {

struct Defect {
  std::string_view name;  // a literal; for `asterism sim --plant`
  bool operator==(const Defect&) const = default;
};

class Defects {
 public:
  void plant(Defect defect) { planted_.push_back(defect); }
  bool empty() const { return planted_.empty(); }
  bool has(Defect defect) const { return !planted_.empty() && std::ranges::find(planted_, defect) != planted_.end(); }

 private:
  std::vector<Defect> planted_;
};

namespace defect {

/// The disk says that it synced and did not.
inline constexpr Defect skip_sync{"skip_sync"};
/// A node that starts ends the consensus groups that it does not know yet.
inline constexpr Defect end_unknown_groups{"end_unknown_groups"};
/// A restarted node leaves out its log's last records.
inline constexpr Defect forget_replay{"forget_replay"};
/// A Raft group is read without asking its leader what is committed.
inline constexpr Defect read_without_asking{"read_without_asking"};
/// A leader that was frozen counts its lease as if no time had passed.
inline constexpr Defect lease_outlives_freeze{"lease_outlives_freeze"};
/// A shard's epoch, by which alone replicas know, does not rise when it moves.
inline constexpr Defect keep_epoch{"keep_epoch"};
/// A Raft group's write or base is one record, however large it is.
inline constexpr Defect uncut_records{"uncut_records"};
/// A new replica of a group gets its vote before it has caught up.
inline constexpr Defect promote_early{"promote_early"};
/// A record of the write-ahead log refers to entries in a kept log that are not synced yet.
inline constexpr Defect refer_before_sync{"refer_before_sync"};
/// A group that starts cuts its kept log behind the snapshot and appends again what the write-ahead log refers to.
inline constexpr Defect rewrite_referenced{"rewrite_referenced"};
/// A kept log gives up entries while the write-ahead log may still refer to them.
inline constexpr Defect cut_referenced{"cut_referenced"};

inline constexpr Defect of_engine[] = {promote_early, skip_sync,           end_unknown_groups,
                                       forget_replay, read_without_asking, lease_outlives_freeze,
                                       keep_epoch,    uncut_records};

}  // namespace defect
}  // namespace asterism
