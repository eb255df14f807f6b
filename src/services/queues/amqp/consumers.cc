#include "services/queues/amqp/consumers.h"

namespace asterism::queues::amqp {

namespace {

using Settle = proto::Command::Settle;

/// A direct reply is dropped while the client has not taken so much.
constexpr size_t reply_backlog_bytes_max = 16 << 20;
/// A channel that works its deliveries off sooner is left alone, since a recall costs two commands for each consumer.
constexpr Duration held_back_max = 50ms;
constexpr Duration head_start = 50ms;

}  // namespace

Consumers::~Consumers() { link_.broker.direct_replies.close(reply_address_); }

uint32_t Consumers::window_of(const Consumer& consumer) const {
  if (consumer.no_ack || (consumer.prefetch == 0 && channel_prefetch_ == 0)) return window_max;
  if (consumer.prefetch == 0 || channel_prefetch_ == 0) return std::max(consumer.prefetch, channel_prefetch_);
  return std::min(consumer.prefetch, channel_prefetch_);
}

/// A narrow window never shrinks here, so a busy channel soon needs no more commands.
void Consumers::adjust_windows() {
  must_adjust_windows_ = false;
  const bool opens_gradually = std::exchange(has_narrow_windows_, false) && channel_prefetch_ != 0;
  const auto room = static_cast<uint32_t>(channel_prefetch_ - std::min<uint64_t>(unsettled_, channel_prefetch_));
  for (auto& [tag, consumer] : inbox_.consumers()) {
    uint32_t window = window_of(consumer);
    if (opens_gradually && !consumer.no_ack) {
      const auto own = unsettled_by_consumer_.find({consumer.holder, consumer.number});
      const uint32_t usable = std::max(room, 1U) + (own != unsettled_by_consumer_.end() ? own->second : 0);
      const bool has_turn = !gives_head_start_ || tag == favoured_tag_;
      window = std::min(window, std::max(consumer.window, has_turn ? usable : 0));
    }
    has_narrow_windows_ |= window < window_of(consumer);
    if (window != consumer.window) inbox_.set_window(consumer, window);
  }
  if (gives_head_start_ && !head_start_timer_.armed())
    head_start_timer_.arm(link_.broker.context.executor.now() + head_start, [this] { end_head_start(); });
}

void Consumers::end_head_start() {
  gives_head_start_ = false;
  must_adjust_windows_ = true;
  link_.deliverable.wake_all();
}

bool Consumers::must_plan_recall() const { return is_held_back() && !recall_timer_.armed(); }

void Consumers::plan_recall() {
  const uint64_t last_waiting_tag = last_tag_ + inbox_.waiting_count();
  recall_timer_.arm(link_.broker.context.executor.now() + held_back_max, [this, last_waiting_tag] {
    if (is_held_back() && last_tag_ < last_waiting_tag) recall();
    link_.deliverable.wake_all();
  });
}

/// Only while a message is held back.
void Consumers::recall() {
  const std::set<Bytes> tags = inbox_.recall();
  const auto next = tags.upper_bound(favoured_tag_);
  favoured_tag_ = next != tags.end() ? *next : *tags.begin();
  has_narrow_windows_ = true;
  gives_head_start_ = true;
  if (head_start_timer_.armed()) head_start_timer_.cancel();
}

Verdict Consumers::set_prefetch(const Method& qos) {
  if (qos.prefetch_size != 0) return refuse(ReplyCode::not_implemented, "prefetch_size!=0");
  const auto count = static_cast<uint32_t>(qos.prefetch_count);
  if (!qos.global) {
    prefetch_ = count;
  } else if (std::exchange(channel_prefetch_, count) != count) {
    adjust_windows();
    link_.deliverable.wake_all();
  }
  link_.send(channel_, {.id = MethodId::basic_qos_ok});
  return {};
}

Task<Verdict> Consumers::consume(Bytes queue, const Method& method) {
  Bytes tag(method.consumer_tag);
  if (tag.empty()) tag = fmt::format("amq.ctag-{:016x}", link_.broker.context.random.next());
  if (inbox_.consumers().contains(tag) || tag == reply_tag_)
    co_return refuse(ReplyCode::not_allowed, fmt::format("attempt to reuse consumer tag '{}'", tag));
  if (inbox_.consumers().size() >= Inbox::consumers_max)
    co_return refuse(ReplyCode::not_allowed, fmt::format("a channel has at most {} consumers", Inbox::consumers_max));
  if (queue == DirectReplies::queue) co_return consume_replies(tag, method);
  CO_TRY(const FieldTable arguments, FieldTable::decode(method.table));
  const Field* priority = arguments.find("x-priority");
  if (priority != nullptr && !priority->integer())
    co_return refuse(ReplyCode::precondition_failed, "invalid arg 'x-priority': it must be an integer");

  const Consumer consumer{.tag = tag, .queue = std::move(queue), .no_ack = method.no_ack, .prefetch = prefetch_};
  proto::Consumer wanted;
  wanted.set_window(window_of(consumer));
  wanted.set_priority(priority != nullptr ? *priority->integer() : 0);
  wanted.set_exclusive(method.exclusive);
  CO_TRY(Consumer * added, co_await inbox_.consume(consumer, std::move(wanted)));
  if (!method.no_wait) link_.send(channel_, {.id = MethodId::basic_consume_ok, .consumer_tag = tag});
  inbox_.start(*added);
  co_return Verdict();
}

Verdict Consumers::consume_replies(const Bytes& tag, const Method& method) {
  if (!method.no_ack) return refuse(ReplyCode::precondition_failed, "reply consumer cannot acknowledge");
  if (!reply_tag_.empty()) return refuse(ReplyCode::precondition_failed, "reply consumer already set");
  reply_tag_ = tag;
  reply_address_ = link_.broker.direct_replies.open([this](BytesView encoded) {
    const Result<Message> reply = Message::decode(encoded);
    if (!reply || link_.pipeline.backlog() > reply_backlog_bytes_max)
      return link_.broker.discards.note(Discard::undeliverable, link_.session.vhost(), DirectReplies::queue);
    link_.send(channel_, {.id = MethodId::basic_deliver, .consumer_tag = reply_tag_, .delivery_tag = ++last_tag_},
               *reply);
  });
  if (!method.no_wait) link_.send(channel_, {.id = MethodId::basic_consume_ok, .consumer_tag = tag});
  return {};
}

Task<Verdict> Consumers::cancel(const Method& method) {
  if (method.consumer_tag == reply_tag_) {
    link_.broker.direct_replies.close(std::exchange(reply_address_, {}));
    reply_tag_.clear();
  }
  if (const auto found = inbox_.consumers().find(method.consumer_tag); found != inbox_.consumers().end())
    inbox_.end(found->second);
  CO_TRY_STATUS(co_await link_.session.sender().drain());
  if (!method.no_wait) link_.send(channel_, {.id = MethodId::basic_cancel_ok, .consumer_tag = method.consumer_tag});
  co_return Verdict();
}

Task<Verdict> Consumers::get(Bytes queue, bool no_ack) {
  if (unacknowledged_.size() >= unacknowledged_max)
    co_return refuse(ReplyCode::precondition_failed, fmt::format("{} messages are unacknowledged", unacknowledged_max));
  CO_TRY(const Session::Got got, co_await link_.session.get(queue, 1));
  if (got.deliveries.empty()) {
    link_.send(channel_, {.id = MethodId::basic_get_empty});
    co_return Verdict();
  }
  const proto::Delivery& delivery = got.deliveries.front();
  const Result<Buffer> large_body = co_await link_.session.large_bodies().read(got.holder->group(), delivery.message());
  if (!large_body) link_.session.sender().settle(*got.holder, delivery.number(), Settle::GIVE_BACK);
  CO_TRY_STATUS(large_body);
  CO_TRY_STATUS(
      send({.id = MethodId::basic_get_ok, .message_count = got.ready}, delivery, *large_body, *got.holder, no_ack));
  if (delivery.is_large()) link_.deliverable.wake_all();  // which ends the reader's turn once the body is sent
  co_return Verdict();
}

Status Consumers::send(Method method, const proto::Delivery& delivery, const Buffer& large_body, Holder& holder,
                       bool no_ack) {
  method.delivery_tag = ++last_tag_;
  method.redelivered = delivery.redelivered();
  if (no_ack && !link_.is_closing && !link_.pipeline.closed()) {
    link_.session.sender().settle(holder, delivery.number(), Settle::ACKNOWLEDGE);
  } else {
    const Sent sent{{.holder = &holder, .number = delivery.number()}, delivery.consumer()};
    unacknowledged_.try_emplace(unacknowledged_.end(), method.delivery_tag, sent);
    if (sent.consumer != 0) {
      ++unsettled_;
      ++unsettled_by_consumer_[{&holder, sent.consumer}];
    }
  }
  TRY(Message message, Message::decode(delivery.message()));
  Bytes with_count;
  if (delivery.failures() > 0) {
    TRY(Properties properties, Properties::decode(message.properties));
    if (!properties.headers) properties.headers.emplace();
    properties.headers->set("x-delivery-count", Field::of_integer(static_cast<int64_t>(delivery.failures())));
    message.properties = with_count = properties.encode();
  }
  link_.send(channel_, method, message, large_body);
  return {};
}

std::expected<Consumers::Deliveries, Refusal> Consumers::take(uint64_t tag, bool multiple) {
  if (multiple && tag == 0) return std::exchange(unacknowledged_, {});
  const auto last = unacknowledged_.find(tag);
  if (last == unacknowledged_.end())
    return refuse(ReplyCode::precondition_failed, fmt::format("unknown delivery tag {}", tag));
  Deliveries taken;
  while (multiple && unacknowledged_.begin() != last)
    taken.insert(taken.end(), unacknowledged_.extract(unacknowledged_.begin()));
  taken.insert(taken.end(), unacknowledged_.extract(last));
  return taken;
}

void Consumers::settle(const Deliveries& deliveries, Sender::Settlement kind) {
  for (const auto& [tag, each] : deliveries) link_.session.sender().settle(*each.holder, each.number, kind);
  note_settled(deliveries);
}

void Consumers::note_settled(const Deliveries& deliveries) {
  for (const auto& [tag, each] : deliveries) {
    if (each.consumer == 0) continue;
    --unsettled_;
    const auto own = unsettled_by_consumer_.find({each.holder, each.consumer});
    if (--own->second == 0) unsettled_by_consumer_.erase(own);
  }
  must_adjust_windows_ = has_narrow_windows_;
  if (inbox_.front() != nullptr || must_adjust_windows_) link_.deliverable.wake_all();
}

void Consumers::describe(proto::ClientConnection::Channel& channel) const {
  channel.set_prefetch(prefetch_);
  channel.set_global_prefetch(channel_prefetch_);
  channel.set_unacknowledged(unacknowledged_.size());
  channel.set_consumers(inbox_.consumers().size());
}

void Consumers::close() {
  inbox_.close([this] { settle(std::exchange(unacknowledged_, {}), Settle::REQUEUE); });
  link_.broker.direct_replies.close(std::exchange(reply_address_, {}));
}

bool Consumers::has_deliverable() const {
  const Inbox::Waiting* first = inbox_.front();
  if (first == nullptr) return false;
  return channel_prefetch_ == 0 || unsettled_ < channel_prefetch_ || first->consumer->no_ack ||
         first->delivery.cancels();
}

Task<Status> Consumers::deliver() {
  if (must_adjust_windows_) adjust_windows();
  while (has_deliverable() && link_.takes_deliveries()) {
    Consumer& consumer = *inbox_.front()->consumer;
    if (inbox_.front()->delivery.cancels()) {
      if (link_.takes_cancels)
        link_.send(channel_, {.id = MethodId::basic_cancel, .consumer_tag = consumer.tag, .no_wait = true});
      inbox_.end(consumer);
    } else if (inbox_.lacks_message()) {
      CO_TRY_STATUS(co_await inbox_.read_messages());
    } else {
      CO_TRY(const Inbox::Waiting next, inbox_.pop());
      CO_TRY_STATUS(send({.id = MethodId::basic_deliver, .consumer_tag = consumer.tag}, next.delivery, next.large_body,
                         *consumer.holder, consumer.no_ack));
    }
  }
  if (must_plan_recall()) plan_recall();
  co_return Status();
}

}  // namespace asterism::queues::amqp
