// This node in one group: the owner of its clients' consumers, unacknowledged messages and exclusive queues.
#pragma once

#include <list>

#include "services/queues/broker/groups.h"
#include "services/queues/errors.h"
#include "services/queues/limits.h"

namespace asterism::queues {

/// A holder is lost when the group has dropped it, or when one of its commands has no outcome. Then the group requeues
/// all its messages, so whoever uses it must disconnect its client.
class Holder {
 public:
  using Deliver = std::function<void(proto::Delivery)>;

  Holder(QueueGroups& groups, uint32_t group, uint64_t id) : groups_(groups), group_(group), id_(id) {}
  uint64_t id() const { return id_; }
  uint32_t group() const { return group_; }
  /// The consumers have been given all deliveries up to this number.
  uint64_t read_through() const { return read_through_; }

  /// As QueueGroups::propose, in the holder's name. The holder must outlive the task.
  Task<Result<proto::Outcome>> propose(proto::Command command);
  /// Waits until the group has opened the holder. Errors: closed (it is lost).
  Task<Status> await_opening();
  void lose(const Error& why);
  /// The first ones of these deliveries, with their messages.
  Task<Result<proto::Answer>> read(std::vector<uint64_t> deliveries);

  /// Returns the consumer's number for Consume. `deliver` is called until forget_consumer(), and must not call that.
  uint64_t add_consumer(Deliver deliver);
  /// Returns the command that ends the consumer, and gives back what has not reached it.
  proto::Command forget_consumer(uint64_t number);

 private:
  friend class Holders;
  friend class HolderUse;

  Task<Result<proto::Outcome>> watch(Task<Result<proto::Outcome>> proposed);
  Task<Status> take_deliveries();

  QueueGroups& groups_;
  const uint32_t group_;
  const uint64_t id_;
  bool is_lost_ = false, is_opening_ = true;
  WaitQueue opened_;
  uint64_t last_consumer_ = 0;
  uint64_t read_through_ = 0;
  std::map<uint64_t, Deliver> consumers_;
  std::list<std::function<void(const Error&)>> users_;
};

/// Keeps a holder open.
class HolderUse {
 public:
  /// `on_loss` must not destroy any use.
  HolderUse(std::shared_ptr<Holder> holder, std::function<void(const Error&)> on_loss)
      : holder_(std::move(holder)), place_(holder_->users_.insert(holder_->users_.end(), std::move(on_loss))) {}
  HolderUse(const HolderUse&) = delete;
  ~HolderUse() { holder_->users_.erase(place_); }

  Holder& holder() const { return *holder_; }

 private:
  const std::shared_ptr<Holder> holder_;
  const std::list<std::function<void(const Error&)>>::iterator place_;
};

/// The node's holders. One that nobody uses ends, so that an idle group rests.
class Holders {
 public:
  /// Registers the RPC by which leaders learn which holders live.
  Holders(Member& member, QueueGroups& groups);

  /// Make a HolderUse of it at once.
  std::shared_ptr<Holder> in(uint32_t group);
  /// False also if its node does not answer.
  Task<bool> is_alive(NodeId node, uint64_t holder);
  void stop() { tasks_.cancel(); }

 private:
  Task<void> run(std::shared_ptr<Holder> holder, Task<Result<proto::Outcome>> opening);

  Member& member_;
  QueueGroups& groups_;
  std::map<uint32_t, std::shared_ptr<Holder>> holders_;  // by group
  TaskGroup tasks_;
};

}  // namespace asterism::queues
