#include "services/queues/broker/transaction.h"

#include "engine/base/large_bytes.h"
#include "engine/runtime/slices.h"

namespace asterism::queues {

Task<Status> Transaction::add(Publication publication) {
  CO_TRY_STATUS(co_await link_.session.check_publish(publication));
  const size_t bytes = publication.size() + ClientLink::publication_weight;
  if (Status counted = link_.count_unsent(bytes); !counted) {
    link_.uncount_unsent(bytes);
    co_return counted;
  }
  bytes_ += bytes;
  if (!publication.large_body.empty()) {
    co_await in_slices([&] { publication.kept_body = copy_in_slices(publication.large_body); });
    publication.large_body = publication.kept_body;
  }
  publications_.push_back(std::move(publication));
  co_return Status();
}

Task<Status> Transaction::commit() {
  CO_TRY_STATUS(intact_);
  CO_TRY_STATUS(co_await commit_transaction(link_, {.publications = publications_, .settlements = settlements_}));
  settlements_.clear();
  co_return Status();
}

void Transaction::roll_back() {
  for (const Settlement& each : std::exchange(settlements_, {}))
    link_.session.sender().settle(*each.delivery.holder, each.delivery.number, proto::Command::Settle::REQUEUE);
}

}  // namespace asterism::queues
