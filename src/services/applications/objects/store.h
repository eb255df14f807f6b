// The consensus groups that keep the state and the timers of objects, reached from any node.
#pragma once

#include "front/groups/group_set.h"
#include "services/applications/objects/table.h"

namespace asterism::applications::objects {

/// Made before the metadata log is replayed. Used by one core. Errors of all tasks: those of GroupSet.
class Store {
 public:
  /// Released. Two, three, four, six, eight and twelve nodes lead equal shares.
  static constexpr uint32_t root_groups = 24;

  /// Keys of objects, ascending.
  struct Page {
    std::vector<Bytes> keys;
    bool more = false;
  };

  /// See GroupSet::Options::groups_least.
  explicit Store(Member& member, uint32_t groups_least = 0);

  /// Called on every replica while a group's split waits for the command `release`. May be empty.
  std::function<void(uint32_t group)> on_split_waits;

  /// As far as this node knows. The groups have the numbers below it.
  uint32_t count() const { return groups_.count(); }
  uint32_t count_max() const { return groups_.splits().places(); }
  /// Objects of different applications that have one key lie in one group.
  uint32_t group_of(BytesView key) const { return groups_.owner_of(place_of(key)); }
  bool exists(uint32_t group) const { return static_cast<bool>(groups_.id(group)); }
  bool is_leader(uint32_t group) const { return groups_.is_leader(group); }
  /// As far as this node knows; 0: none that is up.
  NodeId leader(uint32_t group) const;
  /// Null if this node has no replica. It may be stale, and must not be used after a co_await.
  Table* replica(uint32_t group) const;
  /// Woken when a replica of this node gets an earlier timer.
  WaitQueue& timer_news() { return timer_news_; }

  /// Commands take effect in the order in which their tasks start. Errors also: those of Table.
  Task<Result<proto::Head>> propose(uint32_t group, proto::Command command, Instant deadline);
  /// Linearizable; it creates the group. Errors also: those of Table::answer.
  Task<Result<proto::Answer>> ask(uint32_t group, proto::Question question, Instant deadline);

  // About an application's objects in all groups. `application` is its Record::objects_id.

  Task<Result<proto::Usage>> usage(uint64_t application, Instant deadline);
  /// Some of the objects that have state or timers, from that key on.
  Task<Result<Page>> list(uint64_t application, Bytes from, Instant deadline);
  /// Without values and timers if the object has none.
  Task<Result<proto::Object>> content(uint64_t application, Bytes key, Instant deadline);
  /// Each object as it is at one moment. Ends at the visitor's first error.
  Task<Status> visit(uint64_t application, std::function<Task<Status>(const proto::Object&)> visitor);
  Task<Status> restore(uint64_t application, std::string name, std::vector<proto::Object> objects, Instant deadline);
  /// The groups reject the application's writes from then on, and delete its objects in the background.
  Task<Status> drop(uint64_t application, Instant deadline);

  Task<std::vector<Problem>> problems() { return groups_.problems(); }
  Task<std::vector<std::string>> verify(Instant deadline) { return groups_.verify(deadline); }

 private:
  class Machine;
  /// Says whether it wants the group's next objects.
  using TakeAnswer = std::function<Task<Result<bool>>(const proto::Answer&)>;

  uint32_t place_of(BytesView key) const { return group_set::group_of(key, count_max()); }
  Task<Result<proto::Answer>> ask_at(GroupSet::Target target, const proto::Question& question, Instant deadline);
  Task<Status> ask_all(proto::Question question, TakeAnswer take, Instant deadline);

  Member& member_;
  WaitQueue timer_news_;
  GroupSet groups_;
};

}  // namespace asterism::applications::objects
