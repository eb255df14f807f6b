// The subscribers of one node. In the group of the channels they are one holder, which the node renews, and for which
// it fetches the messages.
#pragma once

#include <ranges>

#include "engine/runtime/slices.h"
#include "front/clients/memory_share.h"
#include "services/keys/commands/channels.h"
#include "services/keys/redis/groups.h"

namespace asterism::keys {

class Subscriber {
 public:
  /// `pattern`: the one that the channel has matched, if any.
  virtual void deliver(const proto::Message& message, std::optional<BytesView> pattern) = 0;
  /// Messages may be lost, so the connection must end. It must not call Subscribers meanwhile.
  virtual void lose() = 0;

 protected:
  ~Subscriber() = default;
};

/// Used by one core. The arguments must outlive it.
class Subscribers {
 public:
  /// While the node's connections hold more, messages wait for subscribers that read, and the others are dropped
  /// sooner.
  static constexpr uint64_t backlogs_bytes_max = 128 << 20;

  /// `memory`: what the connections hold.
  Subscribers(const ServiceContext& context, KeyGroups& groups, const MemoryShare& memory)
      : context_(context), groups_(groups), memory_(memory), tasks_(context.executor) {}

  /// The subscriber gets the messages that are published after the call's commit, and none before the caller has gone
  /// on. `id` is its client's. After an error all subscribers are lost.
  Task<Status> add(uint64_t id, Subscriber& subscriber, ChannelKind kind, std::span<const Bytes> names);
  /// Takes effect here at once. PUBLISH stops counting them when the task ends, which may be dropped.
  Task<Status> remove(uint64_t id, ChannelKind kind, std::span<const Bytes> names);
  /// Until the messages are delivered that the group had at this version, of which one must have come with it; for a
  /// second at most.
  Task<void> await_delivery(uint64_t version);
  /// Of this node's subscribers.
  auto names(ChannelKind kind) const { return std::views::keys(by_kind_[static_cast<size_t>(kind)]); }
  size_t count(ChannelKind kind, BytesView name) const;

  void stop() { tasks_.cancel(); }

 private:
  struct Listener {
    Subscriber* subscriber;
    uint64_t after = UINT64_MAX;  // the number of the last message before its subscription
  };
  using Listeners = std::map<uint64_t, Listener>;
  using ByName = std::map<Bytes, Listeners, std::less<>>;

  ByName& of(ChannelKind kind) { return by_kind_[static_cast<size_t>(kind)]; }
  Task<Result<uint64_t>> tell(ChannelKind kind, std::span<const Bytes> names);
  Task<void> commit(uint64_t holder, Task<Result<Bytes>> proposal, OneShot<uint64_t>::Sender last_message);
  Task<void> renew(uint64_t holder);
  Task<void> fetch(uint64_t holder, uint64_t after);
  Task<void> deliver(uint64_t holder, const proto::Message& message, Slicer& slicer);
  Task<void> deliver_to(uint64_t holder, const proto::Message& message, ChannelKind kind, BytesView name,
                        Slicer& slicer);
  Task<void> wait_for_readers();
  void lose(uint64_t holder);

  const ServiceContext& context_;
  KeyGroups& groups_;
  const MemoryShare& memory_;
  bool are_backlogs_stuck_ = false;  // above their limit, and waiting has not helped
  std::array<ByName, 4> by_kind_;
  uint64_t holder_ = 0;        // none while there are no subscribers
  bool is_committed_ = false;  // the holder
  std::set<uint64_t> adding_;  // the numbers of the calls of add() that have not ended
  uint64_t adds_ = 0;
  uint64_t delivered_version_ = 0;
  WaitQueue added_, delivered_;
  TaskGroup tasks_;
};

}  // namespace asterism::keys
