#include "services/queues/cli/amqp_backlog.h"

#include <set>

#include "services/queues/message/message.h"

namespace asterism::queues::moving {

namespace {

using amqp::Client;
using amqp::MethodId;

/// For a quorum queue, the acknowledgement of each basic.get is a command. RabbitMQ's channel holds commands back while
/// 32 are in flight, and drops them when it closes.
constexpr size_t gets_at_once_max = 8;

/// basic.get costs the source a commit for each message. A consumer is faster, but does not learn that its queue is
/// empty, and its end deletes an auto-delete queue with all remaining messages. So a consumer takes a batch only from a
/// long backlog that nobody else consumes.
class AmqpReader final : public BacklogReader {
 public:
  AmqpReader(std::unique_ptr<Client> client, const QueueFacts& queue)
      : client_(std::move(client)), queue_(queue.name), facts_(queue) {}

  Task<Result<size_t>> begin_batch(size_t most) override {
    tags_.clear();
    CO_TRY(const Client::Received answer, co_await client_->call(passive_declaration()));
    const amqp::Method queue = answer.method();
    if (facts_.refuses_get && consumer_.empty() && queue.consumer_count > 0)
      co_return fail(ErrorCode::already_exists, "the queue has a single active consumer: stop it");
    const bool fills_batch = queue.consumer_count == 0 && queue.message_count >= 2 * batch_messages_max;
    consumes_ = !facts_.is_auto_delete && (fills_batch || facts_.refuses_get);
    if (consumes_) {
      CO_TRY_STATUS(co_await consume(std::min<uint64_t>(most, queue.message_count)));
      co_return most;
    }
    most = std::min(most, gets_at_once_max);
    for (awaited_ = 0; awaited_ < most; ++awaited_) client_->send({.id = MethodId::basic_get, .queue = queue_});
    co_return most;
  }

  Task<Result<std::optional<MovedMessage>>> next() override {
    while (awaited_ > 0) {
      --awaited_;
      CO_TRY(Client::Received received, co_await client_->next());
      const amqp::Method method = received.method();
      if (method.id == MethodId::basic_get_empty) continue;
      if (method.id != MethodId::basic_get_ok && method.id != MethodId::basic_deliver)
        co_return fail(ErrorCode::corrupt, "the broker has sent another method than a delivery");
      tags_.push_back(method.delivery_tag);
      // Otherwise the acknowledgements would bring more messages than were asked for.
      if (consumes_ && awaited_ == 0)
        CO_TRY_STATUS(co_await client_->call({.id = MethodId::basic_cancel, .consumer_tag = consumer_}));
      co_return MovedMessage{.exchange = Bytes(method.exchange),
                             .routing_key = Bytes(method.routing_key),
                             .properties = std::move(received.properties),
                             .body = std::move(received.body)};
    }
    co_return std::nullopt;
  }

  Task<Status> acknowledge(const std::vector<size_t>& indexes) override {
    // One command for all deliveries of a consumer: see gets_at_once_max.
    if (!tags_.empty() && indexes.size() == tags_.size())
      client_->send({.id = MethodId::basic_ack, .delivery_tag = tags_.back(), .multiple = true});
    else
      for (const size_t index : indexes) client_->send({.id = MethodId::basic_ack, .delivery_tag = tags_.at(index)});
    return client_->flush();
  }

  Task<Status> close() override {
    // Without a request between them, the channel's end can overtake its acknowledgements at a quorum queue.
    client_->send(passive_declaration());
    return close_amqp(*client_);
  }

 private:
  amqp::Method passive_declaration() const { return {.id = MethodId::queue_declare, .queue = queue_, .passive = true}; }

  Task<Status> consume(size_t count) {
    awaited_ = count;
    if (awaited_ == 0) co_return Status();
    CO_TRY_STATUS(co_await client_->call({.id = MethodId::basic_qos, .prefetch_count = awaited_}));
    CO_TRY(const auto consumer, co_await client_->call({.id = MethodId::basic_consume, .queue = queue_}));
    consumer_ = consumer.method().consumer_tag;
    co_return Status();
  }

  const std::unique_ptr<Client> client_;
  const Bytes queue_;
  const QueueFacts facts_;
  bool consumes_ = false;       // in this batch
  Bytes consumer_;              // the tag of the latest
  size_t awaited_ = 0;          // answers or deliveries
  std::vector<uint64_t> tags_;  // of the batch
};

/// What the default exchange would lose, refuse or act on goes into headers.
Result<Bytes> properties_for_target(const MovedMessage& message, const BrokerAccess& target) {
  TRY(Properties properties, Properties::decode(message.properties));
  FieldTable headers = properties.headers.value_or(FieldTable());
  if (!message.exchange.empty()) {
    headers.set("x-moved-exchange", Field::of_text(message.exchange));
    headers.set("x-moved-routing-key", Field::of_text(message.routing_key));
  }
  for (auto& [name, value] : headers.entries)
    if (name == "CC" || name == "BCC") name.insert(0, "x-moved-");
  if (properties.user_id && target.checks_user_id && properties.user_id != target.user) {
    headers.set("x-moved-user-id", Field::of_text(*properties.user_id));
    properties.user_id.reset();
  }
  headers.erase("x-delivery-count");  // the source has added it, and the target counts anew
  if (properties.headers || !headers.entries.empty()) properties.headers = std::move(headers);
  return properties.encode();
}

class AmqpWriter final : public BacklogWriter {
 public:
  AmqpWriter(std::unique_ptr<Client> client, BrokerAccess access, Bytes queue)
      : client_(std::move(client)), access_(std::move(access)), queue_(std::move(queue)) {}

  Task<Status> send(MovedMessage message) override {
    CO_TRY(const Bytes properties, properties_for_target(message, access_));
    client_->publish({.id = MethodId::basic_publish, .routing_key = queue_, .mandatory = true}, message.body,
                     properties);
    Bytes().swap(message.body);
    unconfirmed_.insert(next_tag_++);
    co_return co_await client_->flush();
  }

  Task<Status> end_batch(std::vector<size_t>& stored) override {
    const uint64_t first_tag = next_tag_ - unconfirmed_.size();
    Status outcome;
    while (!unconfirmed_.empty()) {
      CO_TRY(const Client::Received received, co_await client_->next());
      const amqp::Method method = received.method();
      // A returned message is confirmed too, and has no tag. So no later confirm counts.
      if (method.id == MethodId::basic_return) co_return fail(ErrorCode::not_found, "the queue is deleted");
      const bool is_stored = method.id == MethodId::basic_ack;
      if (!is_stored && method.id != MethodId::basic_nack) continue;
      if (!is_stored) outcome = fail(ErrorCode::overloaded, "the queue refuses a message; it may be full");
      auto tag = method.multiple ? unconfirmed_.begin() : unconfirmed_.find(method.delivery_tag);
      for (; tag != unconfirmed_.end() && *tag <= method.delivery_tag; tag = unconfirmed_.erase(tag))
        if (is_stored) stored.push_back(*tag - first_tag);
    }
    co_return outcome;
  }

  Task<Status> close() override { return close_amqp(*client_); }

 private:
  const std::unique_ptr<Client> client_;
  const BrokerAccess access_;
  const Bytes queue_;
  uint64_t next_tag_ = 1;
  std::set<uint64_t> unconfirmed_;
};

}  // namespace

Task<Result<std::unique_ptr<Client>>> connect_amqp(const BrokerAccess& access, std::string vhost) {
  const FieldTable capabilities{.entries = {{"authentication_failure_close", Field::of_flag(true)}}};
  const FieldTable properties{
      .entries = {{"product", Field::of_text("asterism queue")}, {"capabilities", capabilities.as_field()}}};
  Client::Options options{.user = access.user,
                          .password = access.password,
                          .vhost = std::move(vhost),
                          .client_properties = properties.encode(),
                          .heartbeat_s = 0};
  auto client = co_await Client::open(*access.network, access.address, broker_limit, std::move(options));
  if (!client)
    co_return fail(client.error().code, "AMQP at {}: {}", access.address.to_string(), client.error().message);
  co_return client;
}

Task<Status> close_amqp(Client& client) {
  constexpr uint64_t success = 200;
  client.send({.id = MethodId::channel_close, .reply_code = success});
  for (MethodId id = MethodId::none; id != MethodId::channel_close_ok;) {
    CO_TRY(const Client::Received received, co_await client.next());
    id = received.method().id;
  }
  CO_TRY_STATUS(co_await client.call({.id = MethodId::connection_close, .reply_code = success}));
  co_return Status();
}

Task<Result<std::unique_ptr<BacklogReader>>> open_amqp_reader(const BrokerAccess& access, const QueueFacts& queue) {
  CO_TRY(auto client, co_await connect_amqp(access, queue.vhost));
  co_return std::make_unique<AmqpReader>(std::move(client), queue);
}

Task<Result<std::unique_ptr<BacklogWriter>>> open_amqp_writer(const BrokerAccess& access, const QueueFacts& queue) {
  CO_TRY(auto client, co_await connect_amqp(access, queue.vhost));
  CO_TRY_STATUS(co_await client->call({.id = MethodId::confirm_select}));
  co_return std::make_unique<AmqpWriter>(std::move(client), access, queue.name);
}

}  // namespace asterism::queues::moving
