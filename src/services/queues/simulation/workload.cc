#include "services/queues/simulation/workload.h"

#include <set>

#include "front/simulation/workload.h"
#include "services/queues/amqp/client.h"
#include "services/queues/message/field_table.h"
#include "services/queues/simulation/aws_workload.h"
#include "services/queues/simulation/transfer_workload.h"

namespace asterism::queues {

namespace {

using amqp::Client;
using amqp::Method;

constexpr size_t simulated_publishers = 2, fruitless_attempts_max = 20;
constexpr int64_t bounded_length = 2;
constexpr Duration client_patience = 4s;

/// A topic exchange routes each message to "orders" and to "audit". The consumer of "audit" rejects every third, which
/// moves to "rejected". Consumers acknowledge in transactions. Another client declares and deletes queues. The
/// queue "bounded" keeps more messages than it admits.
class QueueWorkload final : public simulation::Workload {
 public:
  QueueWorkload(simulation::ClientView& cluster, simulation::Verdict& verdict, Random& plan)
      : Workload(cluster, verdict, 57), prefetch_(plan.between(1, 20)), pause_max_(plan.between(50, 400) * 1ms) {}

  std::string describe() const override { return fmt::format("queues over AMQP, with a prefetch of {}", prefetch_); }

  Task<void> set_up() override {
    for (size_t attempt = 0; attempt < fruitless_attempts_max; ++attempt, co_await sleep_for(500ms))
      if (co_await declare_all() && co_await overfill_bounded()) co_return;
    verdict_.fail("the queues cannot be declared");
  }

  void start() override {
    for (size_t i = 0; i < simulated_publishers; ++i) add_client(i, repeat([this, i] { return publish_some(i, i); }));
    size_t client = 0;
    for (const char* name : {"orders", "orders", "audit", "rejected"}) {
      add_client(client, repeat([this, client, name] { return consume_some(client, name); }));
      ++client;
    }
    add_client(0, repeat([this] { return use_scratch_queue(); }));
  }

  /// Leaves a backlog for the restart of all nodes.
  Task<void> change_late() override { (void)co_await publish_some(0, 0); }

  Task<void> final_check() override {
    is_draining_ = true;
    for (const char* name : {"orders", "audit", "rejected"}) {
      for (size_t fruitless = 0; !verdict_.failed(); ++fruitless) {
        const uint64_t before = operations_;
        (void)co_await consume_some(0, name);
        if (operations_ > before) fruitless = 0;
        const std::optional<Id> missing = first_missing(name);
        if (!missing) break;
        if (fruitless == fruitless_attempts_max)
          verdict_.fail(fmt::format("the confirmed message {} is lost in the queue {}", text_of(*missing), name));
        co_await sleep_for(500ms);
      }
    }
    for (size_t attempt = 0; !verdict_.failed() && !co_await use_scratch_queue(); ++attempt, co_await sleep_for(500ms))
      if (attempt == fruitless_attempts_max) verdict_.fail("a new queue cannot be used after the last fault");
    if (const Status counted = co_await count_bounded(); !counted)
      verdict_.fail("the queue bounded cannot be counted: " + counted.error().message);
  }

 private:
  /// The publisher, and the number of its message. Each is published once.
  using Id = std::pair<size_t, uint64_t>;
  struct Known {
    std::set<Id> delivered_first;
    std::set<Id> perhaps_settled;
    std::map<Id, uint64_t> settled;  // with the number of connections that were opened by then
  };

  static std::string text_of(Id id) { return fmt::format("{}.{}", id.first, id.second); }
  static Id id_in(const Bytes& body) { return {body[0] - '0', std::stoull(body.substr(2))}; }
  static bool is_rejected(Id id) { return id.second % 3 == 0; }

  Task<void> repeat(std::function<Task<Status>()> session) {
    while (goes_on()) {
      (void)co_await session();
      co_await pause();
    }
  }
  Task<void> pause() { co_await sleep_for(random_.between(1, pause_max_ / 1ms) * 1ms); }

  Task<Result<std::unique_ptr<Client>>> open(size_t client) {
    return Client::open(cluster_.client_machine(client % cluster_.clients()).network(),
                        cluster_.address(cluster_.some_node(random_), "amqp"), client_patience);
  }

  Task<Status> declare_all() {
    using enum amqp::MethodId;
    CO_TRY(const auto client, co_await open(0));
    FieldTable to_rejected;
    to_rejected.set("x-dead-letter-exchange", Field::of_text(""));
    to_rejected.set("x-dead-letter-routing-key", Field::of_text("rejected"));
    const Bytes arguments = to_rejected.encode();
    const Method declarations[] = {{.id = exchange_declare, .exchange = "shop", .type = "topic", .durable = true},
                                   {.id = queue_declare, .queue = "orders", .durable = true},
                                   {.id = queue_declare, .queue = "rejected", .durable = true},
                                   {.id = queue_declare, .queue = "audit", .table = arguments, .durable = true},
                                   {.id = queue_bind, .queue = "orders", .exchange = "shop", .routing_key = "order.*"},
                                   {.id = queue_bind, .queue = "audit", .exchange = "shop", .routing_key = "#.paid"}};
    for (const Method& each : declarations) CO_TRY_STATUS(co_await client->call(each));
    co_return Status();
  }

  /// Messages that a client holds do not count for the limit, and return to the queue when it goes.
  Task<Status> overfill_bounded() {
    using enum amqp::MethodId;
    CO_TRY(const auto client, co_await open(0));
    FieldTable limit;
    limit.set("x-max-length", Field::of_integer(bounded_length));
    limit.set("x-overflow", Field::of_text("reject-publish"));
    const Bytes arguments = limit.encode();
    CO_TRY_STATUS(co_await client->call({.id = queue_delete, .queue = "bounded"}));
    CO_TRY_STATUS(
        co_await client->call({.id = queue_declare, .queue = "bounded", .table = arguments, .durable = true}));
    for (int64_t count = 0; count < 2 * bounded_length; ++count) {
      client->publish({.id = basic_publish, .routing_key = "bounded"}, "kept");
      CO_TRY(const Client::Received got, co_await client->call({.id = basic_get, .queue = "bounded"}));
      if (got.method().id != basic_get_ok) co_return fail(ErrorCode::unavailable, "the message has not arrived");
    }
    co_return Status();
  }

  Task<Status> count_bounded() {
    CO_TRY(const auto client, co_await open(0));
    CO_TRY(const Client::Received found,
           co_await client->call({.id = amqp::MethodId::queue_declare, .queue = "bounded", .passive = true}));
    if (const uint64_t count = found.method().message_count; count != 2 * bounded_length)
      verdict_.fail(fmt::format("the queue bounded has {} of its {} messages", count, 2 * bounded_length));
    co_return Status();
  }

  Task<Status> publish_some(size_t client_number, size_t publisher) {
    CO_TRY(const auto client, co_await open(client_number));
    CO_TRY_STATUS(co_await client->call({.id = amqp::MethodId::confirm_select}));
    uint64_t& next = next_number_[publisher];
    const uint64_t first = next;
    for (uint64_t confirmed = 0, round = 0; round == 0 || (goes_on() && random_.chance(0.97)); ++round) {
      for (int64_t left = random_.between(1, 5); left > 0; --left) {
        const Bytes padding(random_.chance(0.02) ? 10'000 : 10, ' ');
        client->publish({.id = amqp::MethodId::basic_publish, .exchange = "shop", .routing_key = "order.paid"},
                        text_of({publisher, next++}) + padding);
      }
      while (first + confirmed < next) {
        CO_TRY(const Client::Received answer, co_await client->next());
        const Method confirm = answer.method();
        if (confirm.id != amqp::MethodId::basic_ack || (!confirm.multiple && confirm.delivery_tag != confirmed + 1))
          verdict_.fail(fmt::format("a publisher gets no confirm of its message {}", confirmed + 1));
        for (; confirmed < confirm.delivery_tag; ++confirmed, ++operations_)
          confirmed_.emplace(publisher, first + confirmed);
      }
      co_await pause();
    }
    co_return Status();
  }

  /// A delivery to an older connection may be on its way while a newer one settles the message.
  void check_delivery(const std::string& queue, Id id, bool redelivered, uint64_t connection,
                      std::map<size_t, uint64_t>& latest) {
    Known& known = known_[queue];
    if (const auto settled = known.settled.find(id); settled != known.settled.end() && settled->second < connection)
      verdict_.fail(
          fmt::format("the message {} returns to the queue {} after its acknowledgement", text_of(id), queue));
    if (redelivered) return;
    if (!known.delivered_first.insert(id).second)
      verdict_.fail(fmt::format("the message {} of the queue {} comes again, unmarked", text_of(id), queue));
    // Dead letters are in the order of their rejection, and an unconfirmed message may arrive after later ones.
    if (queue == "rejected" || !confirmed_.contains(id)) return;
    if (std::exchange(latest[id.first], id.second) > id.second)
      verdict_.fail(fmt::format("the message {} of the queue {} comes after a later one", text_of(id), queue));
  }

  Task<Status> consume_some(size_t client_number, std::string queue) {
    using enum amqp::MethodId;
    const uint64_t connection = ++connections_;
    CO_TRY(const auto client, co_await open(client_number));
    CO_TRY_STATUS(co_await client->call({.id = tx_select}));
    CO_TRY_STATUS(co_await client->call({.id = basic_qos, .prefetch_count = prefetch_, .global = random_.chance(0.3)}));
    CO_TRY_STATUS(co_await client->call({.id = basic_consume, .queue = queue}));
    std::map<size_t, uint64_t> latest;
    while (is_draining_ ? !verdict_.failed() : goes_on() && random_.chance(0.99)) {
      CO_TRY(const Client::Received received, co_await client->next());
      const Method delivery = received.method();
      const Id id = id_in(received.body);
      check_delivery(queue, id, delivery.redelivered, connection, latest);
      const bool requeues = !is_draining_ && random_.chance(0.05);
      const bool rejects = requeues || (queue == "audit" && is_rejected(id));
      client->send(
          {.id = rejects ? basic_nack : basic_ack, .delivery_tag = delivery.delivery_tag, .requeue = requeues});
      if (!requeues) known_[queue].perhaps_settled.insert(id);
      CO_TRY_STATUS(co_await client->call({.id = tx_commit}));
      if (!requeues && !known_[queue].settled.emplace(id, connections_).second)
        verdict_.fail(fmt::format("the message {} of the queue {} is acknowledged twice", text_of(id), queue));
      ++operations_;
    }
    if (random_.chance(0.5)) CO_TRY_STATUS(co_await client->call({.id = channel_close}));
    co_return Status();
  }

  std::optional<Id> first_missing(const std::string& queue) {
    for (const Id& id : confirmed_)
      if (!known_[queue].perhaps_settled.contains(id) && (queue != "rejected" || is_rejected(id))) return id;
    return std::nullopt;
  }

  /// A queue that is deleted and declared again has neither the messages nor the bindings of the one before.
  Task<Status> use_scratch_queue() {
    using enum amqp::MethodId;
    CO_TRY(const auto client, co_await open(0));
    const std::string name = fmt::format("scratch{}", ++connections_);
    const Method declare{.id = queue_declare, .queue = name, .exclusive = random_.chance(0.5)};
    const Method publish{.id = basic_publish, .exchange = "amq.direct", .routing_key = name, .mandatory = true};
    CO_TRY_STATUS(co_await client->call({.id = confirm_select}));
    CO_TRY_STATUS(co_await client->call(declare));
    CO_TRY_STATUS(
        co_await client->call({.id = queue_bind, .queue = name, .exchange = "amq.direct", .routing_key = name}));
    client->publish(publish, "first");
    client->publish(publish, "second");
    CO_TRY(const Client::Received got, co_await client->call({.id = basic_get, .queue = name}));
    if (got.body != "first")
      verdict_.fail(fmt::format("a new queue gives '{}' instead of its first message", got.body));
    CO_TRY(const Client::Received deleted, co_await client->call({.id = queue_delete, .queue = name}));
    if (deleted.method().message_count != 1) verdict_.fail("a deleted queue had not its one ready message");
    CO_TRY_STATUS(co_await client->call(declare));
    client->publish(publish, "third");
    CO_TRY(const Client::Received left, co_await client->call({.id = basic_get, .queue = name}));
    if (left.method().id != basic_get_empty)
      verdict_.fail(fmt::format("a queue that was made again has '{}'", left.body));
    CO_TRY_STATUS(co_await client->call({.id = queue_delete, .queue = name}));
    if (goes_on()) co_await sleep_for(1s);
    co_return Status();
  }

  const uint64_t prefetch_;
  const Duration pause_max_;
  bool is_draining_ = false;
  uint64_t connections_ = 0;
  std::array<uint64_t, simulated_publishers> next_number_{};
  std::set<Id> confirmed_;
  std::map<std::string, Known> known_;
};

}  // namespace

std::unique_ptr<simulation::Workload> make_queue_workload(simulation::ClientView& cluster, simulation::Verdict& verdict,
                                                          Random& plan) {
  if (plan.chance(0.4)) return aws::make_workload(cluster, verdict, plan);
  if (plan.chance(0.4)) return make_transfer_workload(cluster, verdict, TransferPlan::from(plan));
  return simulation::make_workload<QueueWorkload>(cluster, verdict, plan);
}

}  // namespace asterism::queues
