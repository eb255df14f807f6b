// The members of share groups that fetch from this node, and the partitions that each has asked for.
#pragma once

#include <map>

#include "services/log/shares/led_share.h"

namespace asterism::log {

class ShareSessions;

/// It holds the locks of its member's records until it is closed.
class ShareSession {
 public:
  static constexpr size_t places_max = 20'000;

  ShareSession(ShareSessions& all, std::string group, std::string member);
  ~ShareSession() { close(); }

  void close();
  bool is_closed() const { return is_closed_; }
  SharePartition::Holder holder() const { return holder_; }
  /// Whether a request with this epoch is the next one. Then it counts.
  bool advance(int32_t epoch);

  /// False, without a change, beyond `places_max` or the node's memory.
  bool add(std::span<const GroupPartition> places);
  /// Their records can still be acknowledged.
  void forget(std::span<const GroupPartition> places);
  /// Each call begins with another one, so that all get their turn.
  std::vector<GroupPartition> places_to_fetch();
  /// Null where the session does not have the place. `partition` is the place's.
  std::shared_ptr<LedShare> share(GroupPartition place, ShardId partition);

 private:
  struct Place {
    bool is_fetched = true;
    std::shared_ptr<LedShare> share{};  // from the first use on
  };
  void charge();

  ShareSessions& all_;
  const std::pair<std::string, std::string> key_;  // group and member
  const SharePartition::Holder holder_;
  MemoryShare::Hold held_;
  std::map<GroupPartition, Place> places_;
  int32_t next_epoch_ = 1;
  size_t fetches_ = 0;
  bool is_closed_ = false;
};

/// Used by one core. The log must outlive it, and it all sessions.
class ShareSessions {
 public:
  ShareSessions(PartitionedLog& log, uint64_t memory_bytes) : store_(log), memory_(memory_bytes) {}

  ShareStore& store() { return store_; }
  void report(MetricsPage& page) const { store_.report(page); }
  /// Closes the member's earlier session. The caller owns the new one. Null while the memory is used up.
  std::shared_ptr<ShareSession> open(const std::string& group, const std::string& member);
  /// Null where none is open.
  std::shared_ptr<ShareSession> find(const std::string& group, const std::string& member) const;

 private:
  friend class ShareSession;
  std::shared_ptr<LedShare> share(const std::string& group, GroupPartition place, ShardId partition);

  ShareStore store_;
  MemoryShare memory_;
  std::map<std::pair<std::string, std::string>, std::weak_ptr<ShareSession>> sessions_;
  std::map<std::pair<std::string, GroupPartition>, std::weak_ptr<LedShare>> shares_;  // that sessions have
  SharePartition::Holder last_holder_ = SharePartition::nobody;
};

}  // namespace asterism::log
