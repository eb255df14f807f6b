#include "services/queues/amqp/channel.h"

namespace asterism::queues::amqp {

namespace {

std::unexpected<Refusal> is_no_request(MethodId id) {
  const auto number = static_cast<uint32_t>(id);
  return refuse(ReplyCode::command_invalid, fmt::format("unexpected method {}.{}", number >> 16, number & 0xffff));
}

proto::Binding binding_in(const Method& method, BytesView destination, bool to_exchange) {
  proto::Binding binding;
  binding.set_source(Bytes(method.exchange));
  binding.set_destination(Bytes(destination));
  binding.set_to_exchange(to_exchange);
  binding.set_key(Bytes(method.routing_key));
  binding.set_arguments(Bytes(method.table));
  return binding;
}

proto::Exchange exchange_in(const Method& method) {
  proto::Exchange exchange;
  exchange.set_name(Bytes(method.exchange));
  exchange.set_type(Bytes(method.type));
  exchange.set_durable(method.durable);
  exchange.set_auto_delete(method.auto_delete);
  exchange.set_internal(method.internal);
  exchange.set_arguments(Bytes(method.table));
  return exchange;
}

}  // namespace

Verdict Channel::reply(const Method& request, const Method& answer) {
  if (!request.no_wait) link_.send(number_, answer);
  return {};
}

Task<Verdict> Channel::take(const Method& method) {
  using enum MethodId;
  if (publisher_.awaits_content())
    co_return refuse(ReplyCode::unexpected_frame, "expected content, got a method frame");
  if (method.id == basic_publish) co_return publisher_.begin(method);
  if (method.id == basic_ack || method.id == basic_nack || method.id == basic_reject) co_return settle(method);
  if (method.id == access_request) co_return reply(method, {.id = access_request_ok});
  if (method.id == channel_flow && !method.active) co_return refuse(ReplyCode::not_implemented, "active=false");
  if (method.id == channel_flow) co_return reply(method, {.id = channel_flow_ok, .active = true});
  if (method.id == confirm_select) {
    CO_TRY_STATUS(publisher_.select(Publisher::Mode::confirms));
    co_return reply(method, {.id = confirm_select_ok});
  }
  if (method.id >= tx_select) co_return co_await take_transaction_method(method.id);
  if (method.id >= basic_qos) co_return co_await take_basic_method(method);
  if (method.id >= queue_declare) co_return co_await take_queue_method(method);
  co_return co_await take_exchange_method(method);
}

Task<Verdict> Channel::take_content(const Frame& frame) {
  CO_TRY(const bool is_whole, publisher_.add_content(frame));
  if (!is_whole) co_return Verdict();
  co_return co_await publisher_.send(consumers_.reply_address());
}

Task<Verdict> Channel::take_exchange_method(const Method& method) {
  using enum MethodId;
  Session& session = link_.session;
  switch (method.id) {
    case exchange_declare:
      if (method.passive)
        CO_TRY_STATUS(co_await session.find_exchange(Bytes(method.exchange)));
      else
        CO_TRY_STATUS(co_await session.declare_exchange(exchange_in(method)));
      co_return reply(method, {.id = exchange_declare_ok});
    case exchange_delete:
      CO_TRY_STATUS(co_await session.delete_exchange(Bytes(method.exchange), method.if_unused));
      co_return reply(method, {.id = exchange_delete_ok});
    case exchange_bind:
      CO_TRY_STATUS(co_await session.bind(binding_in(method, method.destination, true)));
      co_return reply(method, {.id = exchange_bind_ok});
    case exchange_unbind:
      CO_TRY_STATUS(co_await session.unbind(binding_in(method, method.destination, true)));
      co_return reply(method, {.id = exchange_unbind_ok});
    default:
      co_return is_no_request(method.id);
  }
}

std::expected<Bytes, Refusal> Channel::queue_in(const Method& method) const {
  if (!method.queue.empty()) return Bytes(method.queue);
  if (last_queue_.empty()) return refuse(ReplyCode::not_found, "no previously declared queue");
  return last_queue_;
}

Task<Verdict> Channel::declare_queue(const Method& method) {
  Method answer{.id = MethodId::queue_declare_ok, .queue = method.queue, .consumer_count = 1};
  if (method.queue == DirectReplies::queue) co_return reply(method, answer);
  if (DirectReplies::is_address(method.queue)) {
    if (co_await link_.broker.direct_replies.is_open(Bytes(method.queue))) co_return reply(method, answer);
    co_return no_such("queue", method.queue, link_.session.vhost());
  }
  proto::QueueInfo queue;
  if (method.passive) {
    CO_TRY(Bytes name, queue_in(method));
    CO_TRY(queue, co_await link_.session.touch_queue(std::move(name)));
  } else {
    const QueueDeclaration declaration{.name = Bytes(method.queue),
                                       .durable = method.durable,
                                       .exclusive = method.exclusive,
                                       .auto_delete = method.auto_delete,
                                       .arguments = Bytes(method.table),
                                       .takes_default_type = true};
    CO_TRY(queue, co_await link_.session.declare_queue(declaration));
  }
  answer.queue = last_queue_ = queue.definition().queue().name();
  answer.message_count = queue.state().ready();
  answer.consumer_count = queue.state().consumers();
  co_return reply(method, answer);
}

Task<Verdict> Channel::take_queue_method(const Method& method) {
  using enum MethodId;
  if (method.id == queue_declare) co_return co_await declare_queue(method);
  Session& session = link_.session;
  CO_TRY(const Bytes queue, queue_in(method));
  proto::Binding binding = binding_in(method, queue, false);
  if (method.queue.empty() && method.routing_key.empty()) binding.set_key(queue);
  switch (method.id) {
    case queue_bind:
      CO_TRY_STATUS(co_await session.bind(std::move(binding)));
      co_return reply(method, {.id = queue_bind_ok});
    case queue_unbind:
      CO_TRY_STATUS(co_await session.unbind(std::move(binding)));
      co_return reply(method, {.id = queue_unbind_ok});
    case queue_purge: {
      CO_TRY(const uint64_t purged, co_await session.purge_queue(queue));
      co_return reply(method, {.id = queue_purge_ok, .message_count = purged});
    }
    case queue_delete: {
      CO_TRY(const uint64_t deleted, co_await session.delete_queue(queue, method.if_unused, method.if_empty));
      co_return reply(method, {.id = queue_delete_ok, .message_count = deleted});
    }
    default:
      co_return is_no_request(method.id);
  }
}

Task<Verdict> Channel::take_basic_method(const Method& method) {
  using enum MethodId;
  switch (method.id) {
    case basic_qos:
      co_return consumers_.set_prefetch(method);
    case basic_cancel:
      co_return co_await consumers_.cancel(method);
    case basic_cancel_ok:
      co_return Verdict();  // some clients answer the notice that a queue is deleted
    case basic_consume:
    case basic_get: {
      CO_TRY(Bytes queue, queue_in(method));
      if (method.id == basic_get) co_return co_await consumers_.get(std::move(queue), method.no_ack);
      co_return co_await consumers_.consume(std::move(queue), method);
    }
    case basic_recover:
    case basic_recover_async:
      if (!method.requeue) co_return refuse(ReplyCode::not_implemented, "requeue=false");
      consumers_.settle(*consumers_.take(0, true), proto::Command::Settle::REQUEUE);
      if (method.id == basic_recover) link_.send(number_, {.id = basic_recover_ok});
      co_return Verdict();
    default:
      co_return is_no_request(method.id);
  }
}

Verdict Channel::settle(const Method& method) {
  using Settle = proto::Command::Settle;
  const auto kind = method.id == MethodId::basic_ack ? Settle::ACKNOWLEDGE
                    : method.requeue                 ? Settle::REQUEUE
                                                     : Settle::REJECT;
  TRY(Consumers::Deliveries deliveries, consumers_.take(method.delivery_tag, method.multiple));
  if (publisher_.mode() != Publisher::Mode::transactions)
    consumers_.settle(deliveries, kind);
  else if (!deliveries.empty())
    transaction_.push_back({.deliveries = std::move(deliveries), .kind = kind});
  return {};
}

Task<Verdict> Channel::take_transaction_method(MethodId id) {
  using enum MethodId;
  if (id == tx_select) {
    CO_TRY_STATUS(publisher_.select(Publisher::Mode::transactions));
    co_return reply({}, {.id = tx_select_ok});
  }
  if (id != tx_commit && id != tx_rollback) co_return is_no_request(id);
  if (publisher_.mode() != Publisher::Mode::transactions)
    co_return refuse(ReplyCode::precondition_failed, "channel is not transactional");
  if (id == tx_commit) co_return co_await commit();
  roll_back();
  co_return reply({}, {.id = tx_rollback_ok});
}

Task<Verdict> Channel::commit() {
  std::vector<Settlement> settlements;
  for (const Settled& each : transaction_)
    for (const auto& [tag, sent] : each.deliveries)
      settlements.push_back({.delivery = {.holder = sent.holder, .number = sent.number}, .kind = each.kind});
  CO_TRY_STATUS(co_await publisher_.commit(settlements));
  for (const Settled& each : std::exchange(transaction_, {})) consumers_.note_settled(each.deliveries);
  co_return reply({}, {.id = MethodId::tx_commit_ok});
}

void Channel::roll_back() {
  publisher_.roll_back();
  for (Settled& each : std::exchange(transaction_, {})) consumers_.put_back(std::move(each.deliveries));
}

proto::ClientConnection::Channel Channel::describe() const {
  proto::ClientConnection::Channel channel;
  channel.set_number(number_);
  channel.set_confirms(publisher_.mode() == Publisher::Mode::confirms);
  channel.set_is_transactional(publisher_.mode() == Publisher::Mode::transactions);
  consumers_.describe(channel);
  return channel;
}

void Channel::close() {
  if (std::exchange(is_closed_, true)) return;
  roll_back();
  consumers_.close();
}

}  // namespace asterism::queues::amqp
