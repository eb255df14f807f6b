// Takes the reads and pings of a node's connections to the leader, and brings back their replies and watch events.
#pragma once

#include "services/keys/zookeeper/group.h"
#include "services/keys/zookeeper/watches.h"

namespace asterism::keys::zookeeper {

/// One round is in flight at a time. Its answer is the state at one zxid, with all changes since the round before. The
/// events are delivered first, then the replies, which set watches: so no watch misses a change, and no client sees a
/// change before its event. Used by one core.
class Rounds {
 public:
  /// A connection. Its calls must not leave().
  class Client {
   public:
    /// The answer to ask(). The leader has renewed the session at `asked` or later, unless the replies say otherwise.
    /// Their watches are set. A reply whose watches found no room has the code system_error.
    virtual void take_replies(const proto::Replies& replies, int64_t zxid, Instant asked) = 0;
    virtual void take_event(const proto::Change& change) = 0;
    /// The client's watches may have missed changes. It finds them when it reconnects.
    virtual void drop() = 0;
    /// A line for the four-letter words.
    virtual std::string describe() const = 0;

   protected:
    ~Client() = default;
  };
  using Clients = std::map<Watches::Watcher, Client*>;

  /// The group must outlive it.
  Rounds(Group& group, Executor& executor) : group_(group), asking_(executor), listening_(executor) {}

  Watches::Watcher join(Client& client);
  /// Removes the client's watches, and drops the answer that it waits for.
  void leave(Watches::Watcher client);
  /// The same, for a client that may have many watches. If this is cancelled, leave() does the rest.
  Task<void> leave_in_slices(Watches::Watcher client);
  /// Asks until a leader answers or the client leaves. One call of a client at a time.
  void ask(Watches::Watcher client, proto::Reads reads);
  void stop();

  const Clients& clients() const { return clients_; }
  /// Only a round may add watches.
  Watches& watches() { return watches_; }
  const Watches& watches() const { return watches_; }

 private:
  struct Order {
    Watches::Watcher client = 0;
    proto::Reads reads{};
  };

  void start_asking();
  Task<void> keep_asking();
  Task<bool> run_round(Duration limit);
  std::vector<Watches::Watcher> fill(proto::Question& question);
  void deliver_changes(const proto::Answer& answer);
  Task<void> listen_for_changes();

  Group& group_;
  Clients clients_;
  Watches::Watcher last_client_ = 0;
  Watches watches_;
  std::deque<Order> orders_;
  int64_t zxid_ = 0;  // all changes up to here were delivered
  bool is_behind_ = false;
  WaitQueue round_ended_;
  TaskGroup asking_, listening_;
};

}  // namespace asterism::keys::zookeeper
