#include "services/queues/openwire/consumer.h"

#include "engine/runtime/slices.h"
#include "services/queues/broker/activemq_names.h"
#include "services/queues/openwire/dead_letters.h"
#include "services/queues/openwire/translation.h"

namespace asterism::queues::openwire {

namespace {

using Settle = proto::Command::Settle;

/// The consumer of a durable subscription whose node has died stays for about three seconds.
constexpr Duration takeover_limit = 6s, takeover_poll = 200ms;
constexpr BytesView single_consumer_argument = "x-single-active-consumer";

/// The same text as for AMQP 1.0, since another selector would replace a durable subscription.
Bytes without_local(const Bytes& selector, BytesView client_id) {
  Bytes condition = fmt::format(R"("{0}" IS NULL OR "{0}" <> {1})", origin_header, selector_literal(client_id));
  if (selector.empty()) return condition;
  return fmt::format("({}) AND ({})", std::min(selector, condition), std::max(selector, condition));
}

}  // namespace

Task<Status> Consumer::open(const ConsumerInfo& info) {
  if (destination_.is_topic() && destination_.name.starts_with("ActiveMQ.Advisory."))
    co_return fail(ErrorCode::unsupported, "advisory topics are not supported");
  Bytes selector = info.selector.find_first_not_of(" \t\r\n") == Bytes::npos ? Bytes() : info.selector;
  if (!selector.empty()) CO_TRY_STATUS(Selector::parse(selector));
  set_prefetch(info.prefetch);
  FieldTable arguments;
  if (info.is_exclusive) arguments.set(single_consumer_argument, Field::of_flag(true));
  CO_TRY(const Destination source, co_await link_.resolve(destination_, Permission::read, std::move(arguments)));
  if (!source.is_queue()) co_return co_await subscribe(info, source, std::move(selector));

  queue_ = source.key;
  const proto::QueueName name = queue_name(link_.session.vhost(), queue_);
  if (info.is_browser)
    co_return co_await browser_.emplace(link_.broker.groups, link_.session.large_bodies())
        .open(name, std::move(selector));
  if (info.is_exclusive) {
    CO_TRY(const proto::QueueInfo queue, co_await link_.broker.groups.describe(name));
    if (!queue.definition().policy().single_active_consumer())
      co_return fail(ErrorCode::unsupported, "an exclusive consumer needs a queue that is declared with {}=true",
                     single_consumer_argument);
  }
  proto::Consumer wanted;
  wanted.set_selector(std::move(selector));
  wanted.set_priority(info.priority);
  co_return co_await consume(std::move(wanted));
}

Task<Status> Consumer::subscribe(const ConsumerInfo& info, Destination topic, Bytes selector) {
  if (info.is_browser) co_return fail(ErrorCode::invalid_argument, "a browser needs a queue");
  Subscription subscription{.source = std::move(topic),
                            .selector = info.no_local ? without_local(selector, link_.client_id) : selector,
                            .is_durable = info.subscription.has_value()};
  if (info.subscription) subscription.queue = subscription_queue(link_.client_id, *info.subscription);
  CO_TRY(queue_, co_await link_.destinations.subscribe(std::move(subscription)));
  has_temporary_subscription_ = !info.subscription;
  proto::Consumer wanted;
  wanted.set_exclusive(true);
  CO_TRY_STATUS(link_.session.check(Permission::read, queue_resources, queue_));
  const Instant deadline = link_.broker.context.executor.now() + takeover_limit;
  while (true) {
    const Status begun = co_await consume(wanted);
    const bool is_taken = !begun && begun.error().code == ErrorCode::unauthorized;
    if (!is_taken) co_return begun;
    if (link_.broker.context.executor.now() >= deadline)
      co_return fail(ErrorCode::already_exists, "another consumer has the durable subscription '{}'", queue_);
    co_await sleep_for(takeover_poll);
  }
}

/// A window would not open for messages that the application has seen without acknowledging them, so the prefetch is a
/// limit of all deliveries, which rises.
Task<Status> Consumer::consume(proto::Consumer wanted) {
  limit_ = wanted_limit();
  wanted.set_window(unacknowledged_max);
  wanted.set_limit(limit_);
  CO_TRY(source_, co_await inbox_.consume({.queue = queue_}, std::move(wanted)));
  holder_ = source_->holder;
  inbox_.start(*source_);
  co_return Status();
}

void Consumer::stop(int64_t last_delivered) {
  has_stopped_ = true;
  if (std::exchange(source_, nullptr) == nullptr) return;
  const int64_t seen_through =
      last_delivered == RemoveInfo::unknown_delivery ? INT64_MAX : std::max(last_delivered, dispatched_.seen_through());
  Sender& sender = link_.session.sender();
  inbox_.recall();  // messages on their way here must not be marked as redelivered
  inbox_.close([&] {
    for (const uint64_t delivery : stranded_) sender.settle(*holder_, delivery, Settle::REQUEUE);
    for (const auto& [sequence, entry] : dispatched_.entries())
      sender.settle(*holder_, entry.delivery, sequence <= seen_through ? Settle::REQUEUE : Settle::UNSEEN);
  });
  dispatched_ = {};
}

Task<Status> Consumer::unsubscribe() {
  if (has_temporary_subscription_) CO_TRY_STATUS(co_await link_.session.delete_queue(queue_, false, false));
  co_return Status();
}

uint64_t Consumer::wanted_limit() const {
  if (prefetch_ == 0) return sent_ + (is_pulling_ ? 1 : 0);
  return (browser_ ? browsed_ : sent_ - dispatched_.prefetched()) + prefetch_;
}

/// Each rise is a command of the group, so small ones wait. A client acknowledges at the latest when it has got 65 % of
/// its prefetch.
void Consumer::raise_limit() {
  if (browser_) return link_.deliverable.wake_all();
  if (source_ == nullptr || wanted_limit() <= limit_ + prefetch_ / 4) return;
  limit_ = wanted_limit();
  inbox_.set_window(*source_, unacknowledged_max, limit_);
}

void Consumer::set_prefetch(int32_t prefetch) {
  prefetch_ = static_cast<uint32_t>(std::clamp<int32_t>(prefetch, 0, prefetch_max));
  raise_limit();
}

void Consumer::pull(int64_t timeout_ms) {
  if (prefetch_ > 0) return;
  is_pulling_ = true;
  pull_deadline_.reset();
  raise_limit();
  if (timeout_ms == 0) return;
  pull_deadline_ = link_.broker.context.executor.now() + std::clamp<int64_t>(timeout_ms, 0, ttl_ms_max) * 1ms;
  pull_timer_.arm(*pull_deadline_, [this] { link_.deliverable.wake_all(); });
}

Task<Status> Consumer::acknowledge(const MessageAck& ack) {
  using enum MessageAck::Kind;
  Status outcome;
  if (browser_) {
    browsed_ = std::min(sent_, browsed_ + static_cast<uint64_t>(std::max(ack.count, 1)));
  } else if (ack.kind == delivered || ack.kind == redelivered) {
    if (ack.last) dispatched_.note_seen(*ack.last);
  } else {
    const Dispatched::Match match = dispatched_.match(ack);
    for (const int64_t sequence : match.sequences) {
      const Unacknowledged delivery{.holder = holder_, .number = dispatched_.take(sequence).delivery};
      if (ack.kind != poison) {
        link_.session.sender().settle(*holder_, delivery.number,
                                      ack.kind == expired ? Settle::REJECT : Settle::ACKNOWLEDGE);
        continue;
      }
      // After a failover, clients say this also of messages that they had only prefetched.
      if (ack.poison_cause.contains("Suppressing duplicate delivery")) {
        link_.suppresses_redeliveries = true;
        link_.session.sender().settle(*holder_, delivery.number, Settle::GIVE_BACK);
        continue;
      }
      if (outcome.has_value()) outcome = co_await dead_letter(link_, queue_, delivery, ack.poison_cause);
      if (!outcome) stranded_.push_back(delivery.number);
    }
  }
  raise_limit();
  co_return outcome;
}

Dispatched::Match Consumer::enlist(const MessageAck& ack) {
  // A browser takes no message from its queue.
  if (browser_) return {.is_complete = true};
  Dispatched::Match match = dispatched_.match(ack);
  std::erase_if(match.sequences,
                [&](int64_t sequence) { return std::exchange(dispatched_.find(sequence)->is_in_transaction, true); });
  if (ack.last) dispatched_.note_seen(*ack.last);
  raise_limit();
  return match;
}

std::optional<Unacknowledged> Consumer::delivery(int64_t sequence) {
  const Dispatched::Entry* entry = dispatched_.find(sequence);
  if (entry == nullptr) return std::nullopt;
  return Unacknowledged{.holder = holder_, .number = entry->delivery};
}

void Consumer::end_transaction(int64_t sequence, bool is_committed) {
  Dispatched::Entry* entry = dispatched_.find(sequence);
  if (entry == nullptr) return;
  entry->is_in_transaction = false;
  if (is_committed) dispatched_.take(sequence);
}

bool Consumer::has_work() const {
  if (has_stopped_) return false;
  if (browser_) return browser_->is_at_end() || sent_ < wanted_limit();
  return inbox_.front() != nullptr || (pull_deadline_ && *pull_deadline_ <= link_.broker.context.executor.now());
}

Task<Status> Consumer::deliver() {
  while (has_work() && link_.takes_deliveries()) {
    if (browser_) {
      CO_TRY_STATUS(co_await browse());
    } else if (inbox_.front() == nullptr) {
      CO_TRY_STATUS(co_await end_pull());
    } else if (inbox_.front()->delivery.cancels()) {
      co_return fail(ErrorCode::not_found, "the queue '{}' is deleted", queue_);
    } else if (inbox_.lacks_message()) {
      CO_TRY_STATUS(co_await inbox_.read_messages());
    } else {
      CO_TRY(const Inbox::Waiting next, inbox_.pop());
      CO_TRY_STATUS(co_await dispatch(next.delivery, next.large_body));
    }
  }
  co_return Status();
}

Task<Status> Consumer::browse() {
  if (browser_->is_at_end()) {
    has_stopped_ = true;
    dispatch_end();
    co_return Status();
  }
  std::optional<Browser::Found> found = browser_->take();
  if (!found) co_return co_await browser_->read_more();
  proto::Delivery delivery;
  delivery.set_message(std::move(found->message));
  co_return co_await dispatch(delivery, found->large_body);
}

/// The group takes back the pull's rise of the limit, unless a message is on its way. That message then ends the pull.
Task<Status> Consumer::end_pull() {
  proto::Command command;
  command.set_drain(source_->number);
  const std::optional<Instant> deadline = pull_deadline_;
  const Result<proto::Outcome> outcome = co_await holder_->propose(std::move(command));
  if (has_stopped_) co_return Status();
  CO_TRY_STATUS(outcome);
  if (!outcome->has_drained_at()) co_return Status();  // the command must be repeated
  limit_ = outcome->drained_at();
  // Otherwise the client has pulled again meanwhile.
  if (pull_deadline_ == deadline) {
    pull_deadline_.reset();
    if (limit_ <= sent_) dispatch_end();
  }
  raise_limit();
  co_return Status();
}

void Consumer::dispatch_end() {
  is_pulling_ = false;
  append_dispatch(link_.pipeline.output(), {.consumer = id_, .destination = destination_});
  link_.pipeline.flush();
}

Task<Status> Consumer::dispatch(const proto::Delivery& delivery, const Buffer& large_body) {
  stranded_.push_back(delivery.number());  // so stop() requeues it if it is not sent
  CO_TRY(Message stored, Message::decode(delivery.message()));
  if (stored.is_large()) stored.body = large_body;
  Leaving leaving;
  Status read;
  co_await in_slices_if(stored.body.size() > body_piece_bytes, [&] { read = leaving.read(stored); });
  if (!read || has_stopped_) co_return read;
  std::erase(stranded_, delivery.number());
  JmsMessage& message = leaving.message;
  message.id.broker_sequence = ++link_.last_dispatch;
  const bool may_be_suppressed = link_.suppresses_redeliveries && delivery.redelivered();
  if (message.id.key.producer.type == Type::null || may_be_suppressed || dispatched_.has(message.id.key)) {
    const Id server{.type = Type::producer_id, .connection = fmt::format("ID:asterism-{:x}", link_.session.id())};
    message.id.key = {.producer = server, .sequence = message.id.broker_sequence};
    // A client that knows the session's id could have sent that key itself.
    while (dispatched_.has(message.id.key)) ++message.id.key.producer.value;
  }
  if (destination_.is_topic() && (has_wildcard(destination_.name) || is_composite(destination_.name)))
    message.destination = destination_at(address_of({.type = Type::topic, .name = Bytes(stored.routing_key)}));
  if (message.destination.type == Type::null) message.destination = destination_;

  if (!browser_) dispatched_.add(message.id.broker_sequence, {.key = message.id.key, .delivery = delivery.number()});
  ++sent_;
  is_pulling_ = false;
  pull_deadline_.reset();
  const uint64_t redeliveries = std::clamp<uint64_t>(delivery.failures(), delivery.redelivered() ? 1 : 0, INT32_MAX);
  link_.advisories.announce(message.reply_to, link_.pipeline.output());
  const MessageDispatch frame{.consumer = id_,
                              .destination = destination_,
                              .message = &message,
                              .redeliveries = static_cast<int32_t>(redeliveries)};
  if (stored.is_large()) {
    Bytes around;
    const size_t gap = append_dispatch_around_content(around, frame);
    link_.pipeline.output().append(around, 0, gap);
    link_.pipeline.share(leaving.converted.empty() ? large_body : leaving.converted);
    link_.pipeline.output().append(around, gap);
  } else {
    append_dispatch(link_.pipeline.output(), frame);
  }
  link_.pipeline.flush();
  co_return Status();
}

}  // namespace asterism::queues::openwire
