// Where a dead letter goes, and the commands that take it there. Pure.
#pragma once

#include "services/queues/routing/route.h"
#include "services/queues/store/records.h"

namespace asterism::queues {

class DeadLetterRoute {
 public:
  /// Routes the errand's dead letter. The errand must have a place, which locates the message. Errors: corrupt, io.
  static Result<DeadLetterRoute> of(const Topology& topology, const Records& records, const proto::Errand& errand);

  /// The queues that still need a copy, except those in which the message would loop. A queue with id 0 may not exist.
  const Targets& targets() const { return targets_; }
  /// The size of the message, including a large body.
  size_t bytes() const { return bytes_; }
  /// Sets the command's target queue, and the properties and due time of the copy for that queue.
  void aim(proto::Command::Forward& step, const proto::QueueName& target) const;

 private:
  Targets targets_;
  size_t bytes_ = 0;
  Bytes properties_;
  // For the targets behind a delayed exchange, if the message asks for a delay.
  std::set<Bytes> delayed_;
  Bytes delayed_properties_;
  std::optional<int64_t> due_us_;
};

/// The commands that a leader proposes together.
struct ForwardingRound {
  static constexpr size_t commands_max = 512, bytes_wanted = 4 << 20;

  bool is_full() const { return commands.size() >= commands_max || bytes >= bytes_wanted; }

  std::vector<proto::Command> commands{};
  size_t bytes = 0;
};

}  // namespace asterism::queues
