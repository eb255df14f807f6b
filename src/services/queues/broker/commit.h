// Commits a client's transaction in all of its groups or in none. See docs/internals/queues.md#transactions.
#pragma once

#include <span>

#include "services/queues/broker/inbox.h"

namespace asterism::queues {

struct Settlement {
  Unacknowledged delivery{};
  Sender::Settlement kind = proto::Command::Settle::ACKNOWLEDGE;
};

struct TransactionContent {
  std::span<const Publication> publications{};
  std::span<const Settlement> settlements{};
  /// Whether a missing queue fails the commit, where Publication::needs_queue() says so.
  bool needs_queues = true;
};

/// Returns for each publication whether a queue has got it. Errors: those of Session; too_large (a queue is full, or
/// local to a node that is down), not_found. After any error the caller requeues or keeps the deliveries. Only a
/// node that stops may destroy the task.
Task<Result<std::vector<bool>>> commit_transaction(ClientLink& link, TransactionContent content);

}  // namespace asterism::queues
