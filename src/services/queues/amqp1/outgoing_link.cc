#include "services/queues/amqp1/outgoing_link.h"

#include "services/queues/amqp1/sections.h"

namespace asterism::queues::amqp1 {

namespace {

// clang-format off
enum SourceField : uint8_t { address, durable, dynamic = 4, distribution_mode = 6, filter, capabilities = 10 };
// clang-format on

/// The consumer of a durable subscription whose node has died stays for about three seconds.
constexpr Duration subscriber_release_limit = 6s, subscriber_release_poll = 200ms;

Bytes source_of(const Subscription& subscription) {
  constexpr uint32_t unsettled_state = 2;
  const Destination& topic = subscription.source;
  std::vector<Bytes> fields(capabilities + 1, make::null());
  fields[address] = make::string(topic.exchange == Destination::topic_exchange ? topic.key : topic.address());
  fields[durable] = make::uint(unsettled_state);
  fields[capabilities] = make::symbols({"topic"});
  return make::list(Type::source, fields);
}

}  // namespace

Result<Bytes> OutgoingLink::selector_in(const Value& filters, bool is_topic) const {
  Bytes selector;
  const Items pairs = filters.items();
  for (size_t i = 1; i < pairs.size(); i += 2) {
    Bytes condition(pairs[i].bytes().value_or(""));
    if (pairs[i].type == Type::no_local_filter)
      condition =
          is_topic ? fmt::format(R"("{0}" IS NULL OR "{0}" <> {1})", origin_header, selector_literal(peer_.container))
                   : "";
    else if (pairs[i].type != Type::selector_filter)
      return fail(ErrorCode::unsupported, "the filter '{}' is not supported: use a selector",
                  pairs[i - 1].bytes().value_or(""));
    if (condition.find_first_not_of(" \t\r\n") == Bytes::npos) continue;
    TRY_STATUS(Selector::parse(condition));
    selector = selector.empty()
                   ? condition
                   : fmt::format("({}) AND ({})", std::min(selector, condition), std::max(selector, condition));
  }
  return selector;
}

/// Further links of a shared subscription have a bar and a number behind its name.
Bytes OutgoingLink::queue_for(BytesView link_name, bool is_global, bool is_durable) const {
  return (is_durable ? "" : "nonDurable.") +
         subscription_queue(is_global ? "" : peer_.container, link_name.substr(0, link_name.find('|')));
}

/// A durable subscription that is not shared has its link's whole name, so "app|a" does not replace "app|b". One that
/// is stored under the part before the bar is found too, if it has that source or none is given.
Task<Result<Bytes>> OutgoingLink::unshared_queue(Bytes link_name, bool is_global, std::optional<Destination> source) {
  const Bytes whole = subscription_queue(is_global ? "" : peer_.container, link_name);
  const Bytes cut = queue_for(link_name, is_global, true);
  if (whole == cut) co_return whole;
  CO_TRY(const std::optional<Subscription> own, co_await peer_.destinations.look_up(whole));
  if (own) co_return whole;
  CO_TRY(const std::optional<Subscription> stored, co_await peer_.destinations.look_up(cut));
  co_return stored && (!source || stored->source.is_same(*source)) ? cut : whole;
}

Task<Result<Bytes>> OutgoingLink::attach(const Items& attach) {
  constexpr uint32_t settled_mode = 1;
  sends_settled = attach[3].count() == settled_mode;
  const BytesView name = attach[0].bytes().value_or("");
  // JMS unsubscribes by attaching without a source, and closing.
  if (attach[5].is_null()) {
    CO_TRY(queue_, co_await unshared_queue(Bytes(name), attach[12].has_symbol("global"), std::nullopt));
    CO_TRY(const Subscription found, co_await peer_.destinations.find_subscription(queue_));
    CO_TRY_STATUS(co_await consume("", false));
    is_durable_ = true;
    co_return source_of(found);
  }
  const Items fields = attach[5].items();
  std::vector<Bytes> answer = fields.encodings();
  if (fields[dynamic].flag() == true) {
    CO_TRY(queue_, co_await peer_.destinations.make_temporary_queue());
    is_temporary_ = true;
    answer[address] = make::string(queue_);
  }
  CO_TRY(const Destination named,
         is_temporary_ ? Destination{.key = queue_}
                       : Destination::parse(fields[address].bytes().value_or(""), kind_named_by(fields[capabilities])));
  peer_.destinations.forget_all();
  CO_TRY(const Destination source, co_await peer_.destinations.resolve(named, Permission::read));
  CO_TRY(const Bytes selector, selector_in(fields[filter], !source.is_queue()));
  if (source.is_queue()) {
    queue_ = source.key;
    if (fields[distribution_mode].bytes() == "copy")
      CO_TRY_STATUS(co_await browser_.emplace(peer_.broker.groups, peer_.session.large_bodies())
                        .open(queue_name(peer_.session.vhost(), queue_), selector));
    else
      CO_TRY_STATUS(co_await consume(selector, false));
    co_return make::list(Type::source, answer);
  }
  Subscription wanted{.source = source, .selector = selector, .is_durable = fields[durable].count() > 0};
  const bool is_shared = fields[capabilities].has_symbol("shared");
  const bool is_global = fields[capabilities].has_symbol("global");
  if (is_shared) {
    wanted.queue = queue_for(name, is_global, wanted.is_durable);
  } else if (wanted.is_durable) {
    CO_TRY(wanted.queue, co_await unshared_queue(Bytes(name), is_global, source));
  }
  CO_TRY(queue_, co_await peer_.destinations.subscribe(wanted));
  is_temporary_ = wanted.queue.empty();
  CO_TRY_STATUS(co_await consume("", wanted.is_durable && !is_shared));
  is_durable_ = wanted.is_durable;
  co_return make::list(Type::source, answer);
}

Task<Status> OutgoingLink::consume(Bytes selector, bool is_exclusive) {
  proto::Consumer wanted;
  wanted.set_window(unsettled_max);
  wanted.set_limit(0);
  wanted.set_selector(std::move(selector));
  wanted.set_exclusive(is_exclusive);
  CO_TRY_STATUS(peer_.session.check(Permission::read, queue_resources, queue_));
  const Instant deadline = peer_.broker.context.executor.now() + (is_exclusive ? subscriber_release_limit : 0s);
  while (true) {
    const Result<Inbox::Consumer*> added = co_await inbox_.consume({.queue = queue_}, wanted);
    if (added) {
      // Nothing is delivered without credit.
      inbox_.start(*(consumer_ = *added));
      co_return Status();
    }
    if (added.error().code != ErrorCode::unauthorized) co_return fail(added.error());
    if (peer_.broker.context.executor.now() >= deadline)
      co_return fail(ErrorCode::already_exists, "{}", added.error().message);
    co_await sleep_for(subscriber_release_poll);
  }
}

/// The group is given no more than window_max of the credit at a time.
void OutgoingLink::raise_limit() {
  const uint64_t wanted = sent_ + std::min(credit, window_max);
  if (std::exchange(limit_, wanted) != wanted) inbox_.set_window(*consumer_, unsettled_max, limit_);
}

Task<Status> OutgoingLink::set_credit(const Items& flow) {
  // Deliveries that the client had not seen yet have used some of it.
  const uint32_t unseen = delivery_count - flow[5].count().value_or(0), given = flow[6].count().value_or(0);
  credit = given - std::min(given, unseen);
  is_draining = flow[8].flag() == true && credit > 0;
  drained_at_.reset();
  peer_.deliverable.wake_all();
  if (consumer_ == nullptr) co_return Status();
  raise_limit();
  while (is_draining && !drained_at_ && consumer_ != nullptr) {
    proto::Command command;
    command.set_drain(consumer_->number);
    const Result<proto::Outcome> outcome = co_await consumer_->holder->propose(std::move(command));
    // The news of the deletion follows.
    if (!outcome && outcome.error().code == ErrorCode::not_found) break;
    if (!outcome) co_return fail(outcome.error());
    if (outcome->has_drained_at()) drained_at_ = limit_ = outcome->drained_at();
  }
  peer_.deliverable.wake_all();
  co_return Status();
}

bool OutgoingLink::is_drained() const {
  return is_draining && (credit == 0 || (browser_ ? browser_->is_at_end() : drained_at_ && *drained_at_ <= sent_));
}

void OutgoingLink::finish_drain() { delivery_count += std::exchange(credit, 0); }

bool OutgoingLink::has_work() const {
  if (has_stopped_) return false;
  if (is_drained()) return true;
  if (browser_) return credit > 0 && !browser_->is_at_end();
  const Inbox::Waiting* first = inbox_.front();
  return first != nullptr && (credit > 0 || first->delivery.cancels());
}

Task<Result<std::optional<OutgoingLink::Next>>> OutgoingLink::next() {
  Next next;
  if (browser_) {
    const std::optional<Browser::Found> found = browser_->take();
    if (!found) {
      CO_TRY_STATUS(co_await browser_->read_more());
      co_return std::nullopt;
    }
    CO_TRY(next.sections, sections_of(found->message, 0, false));
    if (!found->large_body.empty()) next.rest = {Bytes(footer_of(found->message)), found->large_body};
  } else if (inbox_.front()->delivery.cancels()) {
    co_return fail(ErrorCode::not_found, "the queue '{}' is deleted", queue_);
  } else if (inbox_.lacks_message()) {
    CO_TRY_STATUS(co_await inbox_.read_messages());
    co_return std::nullopt;
  } else {
    CO_TRY(const Inbox::Waiting first, inbox_.pop());
    next.delivery = {.holder = consumer_->holder, .number = first.delivery.number()};
    CO_TRY(next.sections,
           sections_of(first.delivery.message(), first.delivery.failures(), first.delivery.redelivered()));
    if (!first.large_body.empty()) next.rest = {Bytes(footer_of(first.delivery.message())), first.large_body};
    ++sent_;
  }
  --credit;
  ++delivery_count;
  if (consumer_ != nullptr && !is_draining && sent_ + credit > limit_ && sent_ + window_max / 2 >= limit_)
    raise_limit();
  co_return next;
}

void OutgoingLink::settle_declined(Sender::Settlement kind) {
  for (const Unacknowledged& each : std::exchange(declined_, {}))
    peer_.session.sender().settle(*each.holder, each.number, kind);
}

Task<Status> OutgoingLink::dead_letter_declined() {
  const auto queue = co_await peer_.broker.groups.describe(queue_name(peer_.session.vhost(), queue_));
  // The news of the deletion follows, and stops the link.
  if (!queue && queue.error().code == ErrorCode::not_found) co_return Status();
  CO_TRY_STATUS(queue);
  const proto::Policy& policy = queue->definition().policy();
  if (policy.has_dead_letter_exchange() || !policy.redrive_queue().empty())
    settle_declined(proto::Command::Settle::REJECT);
  co_return Status();
}

void OutgoingLink::stop(const std::function<void()>& requeue) {
  has_stopped_ = true;
  consumer_ = nullptr;
  inbox_.close(requeue);
  settle_declined(proto::Command::Settle::REQUEUE);
}

Task<Status> OutgoingLink::detach(bool is_closed) {
  const bool unsubscribes = std::exchange(is_durable_, false) && is_closed;
  // The session deletes a temporary one with the connection.
  if (!unsubscribes && (!std::exchange(is_temporary_, false) || peer_.is_closing)) co_return Status();
  const Result<uint64_t> deleted = co_await peer_.session.delete_queue(queue_, unsubscribes, false);
  if (deleted) co_return Status();
  const bool is_in_use = deleted.error().code == ErrorCode::invalid_argument;
  co_return fail(is_in_use ? ErrorCode::already_exists : deleted.error().code, "{}", deleted.error().message);
}

}  // namespace asterism::queues::amqp1
