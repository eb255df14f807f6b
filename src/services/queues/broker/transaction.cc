#include "services/queues/broker/transaction.h"

#include "services/queues/routing/route.h"
#include "services/queues/store/policy.h"

namespace asterism::queues {

namespace {

constexpr size_t share_checks_at_once = 64;

/// What one queue gets of a transaction.
struct QueueShare {
  proto::QueueName queue{};
  uint64_t messages = 0, body_bytes = 0;
  bool must_exist = false;  // see Publication::needs_queue
};

/// Fails as the queue's receipt would.
Task<Status> check_share(QueueGroups& groups, QueueShare share) {
  const Receipt refused{.is_refused = true};
  if (!groups.check_home(groups.group_of(share.queue))) co_return check_receipt(refused, true);
  const Result<proto::QueueInfo> info = co_await groups.describe(share.queue);
  if (!info && info.error().code == ErrorCode::not_found) co_return check_receipt({}, share.must_exist);
  CO_TRY_STATUS(info);
  co_return has_room_for(*info, share.messages, share.body_bytes) ? Status() : check_receipt(refused, true);
}

Task<Status> check_shares(Broker& broker, std::map<Bytes, QueueShare> unchecked) {
  Status verdict;
  const auto check_next_ones = [&]() -> Task<void> {
    while (verdict.has_value() && !unchecked.empty()) {
      QueueShare next = std::move(unchecked.extract(unchecked.begin()).mapped());
      if (Status room = co_await check_share(broker.groups, std::move(next)); !room) verdict = std::move(room);
    }
  };
  TaskGroup checks(broker.context.executor);
  while (checks.size() < std::min(unchecked.size(), share_checks_at_once)) checks.spawn(check_next_ones());
  co_await checks.join();
  co_return verdict;
}

}  // namespace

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

/// Clients repeat a transaction that fails, so it must fail before any queue has a message. Returns whether the queues
/// have shown room, and must take the messages even if others come first.
Task<Result<bool>> Transaction::admit() {
  const Bytes& vhost = link_.session.vhost();
  std::map<Bytes, QueueShare> shares;
  size_t copies = 0;
  for (const Publication& each : publications_) {
    CO_TRY_STATUS(co_await link_.session.check_publish(each));
    CO_TRY(const VirtualHost* host, link_.broker.exchanges.topology().vhost(vhost));
    CO_TRY(const Message message, Message::decode(each.message));
    for (const auto& [name, id] :
         route(*host, each.exchange, each.routing_keys, each.headers ? &*each.headers : nullptr, each.message)) {
      ++copies;
      if (id == 0 && DirectReplies::is_address(name)) continue;
      QueueShare& share = shares[name];
      if (share.messages++ == 0) share.queue = queue_name(vhost, name, id);
      share.body_bytes += message.body.size();
      share.must_exist |= each.needs_queue();
    }
  }
  if (copies <= 1) co_return false;  // a single copy is stored or refused as a whole
  CO_TRY_STATUS(co_await check_shares(link_.broker, std::move(shares)));
  co_return link_.broker.context.member.cluster.level() >= waiting_copies_feature_level;
}

Task<Status> Transaction::commit() {
  CO_TRY_STATUS(intact_);
  Sender& sender = link_.session.sender();
  sender.flush();  // earlier messages of the connection must not share a command with admitted ones
  CO_TRY(const bool is_admitted, co_await admit());
  std::vector<std::shared_ptr<Receipt>> receipts;
  for (const Publication& each : publications_)
    CO_TRY_STATUS(
        co_await link_.session.publish(each, receipts.emplace_back(std::make_shared<Receipt>()), is_admitted));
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

}  // namespace asterism::queues
