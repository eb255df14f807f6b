#include "queue/broker/transaction.h"

namespace asterism::queue {

Task<Status> Transaction::add(Publication publication) {
  CO_TRY_STATUS(co_await link_.session.check_publish(publication));
  const size_t bytes = publication.message.size() + ClientLink::publication_weight;
  if (Status counted = link_.count_unsent(bytes); !counted) {
    link_.uncount_unsent(bytes);
    co_return counted;
  }
  bytes_ += bytes;
  publications_.push_back(std::move(publication));
  co_return Status();
}

Task<Status> Transaction::commit() {
  CO_TRY_STATUS(intact_);
  Sender& sender = link_.session.sender();
  std::vector<std::shared_ptr<Receipt>> receipts;
  for (const Publication& each : publications_)
    CO_TRY_STATUS(co_await link_.session.publish(each, receipts.emplace_back(std::make_shared<Receipt>())));
  if (!publications_.empty()) CO_TRY_STATUS(co_await sender.drain());
  for (size_t i = 0; i < receipts.size(); ++i)
    CO_TRY_STATUS(check_receipt(*receipts[i], publications_[i].needs_queue()));
  for (const Settlement& each : std::exchange(settlements_, {}))
    sender.settle(*each.delivery.holder, each.delivery.number, each.kind);
  co_return co_await sender.drain();
}

void Transaction::roll_back() {
  for (const Settlement& each : std::exchange(settlements_, {}))
    link_.session.sender().settle(*each.delivery.holder, each.delivery.number, proto::Command::Settle::REQUEUE);
}

Status check_receipt(const Receipt& receipt, bool to_queue) {
  if (receipt.is_refused)
    return fail(ErrorCode::too_large, "a queue has reached its maximal length, or is local to a node that is down");
  if (to_queue && !receipt.is_routed) return fail(ErrorCode::not_found, "the queue is deleted");
  return {};
}

}  // namespace asterism::queue
