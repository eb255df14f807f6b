#include "services/queues/openwire/local_transaction.h"

namespace asterism::queues::openwire {

static Error message_has_returned() {
  return {ErrorCode::invalid_argument,
          "a message of the transaction has returned to its queue, because its connection or consumer was closed"};
}

LocalTransaction::~LocalTransaction() {
  for (const Acknowledged& each : acknowledged_) each.consumer->end_transaction(each.sequence, is_committed_);
}

void LocalTransaction::acknowledge(const std::shared_ptr<Consumer>& consumer, const MessageAck& ack) {
  const Dispatched::Match match = consumer ? consumer->enlist(ack) : Dispatched::Match();
  if (!match.is_complete) spoil(message_has_returned());
  for (const int64_t sequence : match.sequences) acknowledged_.push_back({.consumer = consumer, .sequence = sequence});
}

/// Transaction::roll_back is never called, since it would requeue the messages that the client is about to redeliver.
Task<Status> LocalTransaction::commit() {
  for (const Acknowledged& each : acknowledged_) {
    const std::optional<Unacknowledged> delivery = each.consumer->delivery(each.sequence);
    if (!delivery) co_return fail(message_has_returned());
    transaction_.add(Settlement{.delivery = *delivery});
  }
  CO_TRY_STATUS(co_await transaction_.commit());
  is_committed_ = true;
  co_return Status();
}

}  // namespace asterism::queues::openwire
