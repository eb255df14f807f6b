#include "services/queues/simulation/transfer_workload.h"

#include <set>

#include "services/queues/amqp/client.h"
#include "services/queues/message/field_table.h"

namespace asterism::queues {

namespace {

/// A transfer takes an order, and sends it to "debits" and to "credits", which is often full. A clerk moves credits to
/// "booked". In the end each order is either still in "orders", or once in "debits" and once in "credits" or "booked".
class TransferWorkload final : public simulation::Workload {
 public:
  TransferWorkload(simulation::ClientView& cluster, simulation::Verdict& verdict, TransferPlan plan)
      : Workload(cluster, verdict, 57), plan_(plan) {}

  std::string describe() const override {
    return fmt::format("transfers between queues in transactions, with room for {}", plan_.length_max);
  }

  Task<void> set_up() override {
    for (size_t attempt = 0; attempt < attempts_max; ++attempt, co_await sleep_for(500ms))
      if (co_await declare_all()) co_return;
    verdict_.fail("the queues of the transfers cannot be declared");
  }

  void start() override {
    add_client(0, repeat([this] { return order_some(); }));
    for (size_t client = 0; client < 3; ++client)
      add_client(client,
                 repeat([this, client] { return move_some(client, "orders", {"debits", "credits"}, transferred_); }));
    add_client(1, repeat([this] { return move_some(1, "credits", {"booked"}, booked_); }));
  }

  /// Messages that dead nodes and earlier attempts held need some seconds to return.
  Task<void> final_check() override {
    Status balanced;
    for (size_t attempt = 0; attempt < attempts_max; ++attempt, co_await sleep_for(1s)) {
      balanced = co_await check_balance();
      if (balanced.has_value()) co_return;
    }
    verdict_.fail(balanced.error().message);
  }

 private:
  using enum amqp::MethodId;
  static constexpr size_t attempts_max = 20;
  static constexpr BytesView queue_words[] = {"orders", "debits", "credits", "booked"};

  Bytes named(BytesView word) const { return fmt::format("{}{}", word, plan_.suffix); }

  Task<void> repeat(std::function<Task<Status>()> session) {
    while (goes_on()) {
      (void)co_await session();
      co_await sleep_for(random_.between(1, 200) * 1ms);
    }
  }

  Task<Result<std::unique_ptr<amqp::Client>>> open(size_t client) {
    return amqp::Client::open(cluster_.client_machine(client % cluster_.clients()).network(),
                              cluster_.address(cluster_.some_node(random_), "amqp"), 4s);
  }

  Task<Status> declare_all() {
    CO_TRY(const auto client, co_await open(0));
    FieldTable limit;
    limit.set("x-max-length", Field::of_integer(plan_.length_max));
    limit.set("x-overflow", Field::of_text("reject-publish"));
    for (const BytesView word : queue_words) {
      const Bytes queue = named(word), arguments = word == plan_.limited_queue ? limit.encode() : Bytes();
      CO_TRY_STATUS(co_await client->call({.id = queue_declare, .queue = queue, .table = arguments, .durable = true}));
    }
    co_return Status();
  }

  Task<Status> order_some() {
    CO_TRY(const auto client, co_await open(0));
    CO_TRY_STATUS(co_await client->call({.id = tx_select}));
    while (goes_on()) {
      const uint64_t first = orders_;
      for (int64_t left = random_.between(1, 6); left > 0; --left)
        client->publish({.id = basic_publish, .routing_key = named("orders")}, std::to_string(orders_++));
      CO_TRY_STATUS(co_await client->call({.id = tx_commit}));
      for (uint64_t order = first; order < orders_; ++order) confirmed_.insert(std::to_string(order));
      co_await sleep_for(random_.between(1, 400) * 1ms);
    }
    co_return Status();
  }

  Task<Status> move_some(size_t client_number, BytesView from, std::vector<BytesView> targets,
                         std::set<Bytes>& committed) {
    CO_TRY(const auto client, co_await open(client_number));
    CO_TRY_STATUS(co_await client->call({.id = tx_select}));
    CO_TRY_STATUS(co_await client->call({.id = basic_qos, .prefetch_count = 2}));
    const Bytes source = named(from);
    CO_TRY_STATUS(co_await client->call({.id = basic_consume, .queue = source}));
    while (goes_on() && random_.chance(0.98)) {
      CO_TRY(const amqp::Client::Received order, co_await client->next());
      for (const BytesView target : targets)
        client->publish({.id = basic_publish, .routing_key = named(target)}, order.body);
      client->send({.id = basic_ack, .delivery_tag = order.method().delivery_tag});
      CO_TRY_STATUS(co_await client->call({.id = tx_commit}));
      committed.insert(order.body);
      ++operations_;
    }
    co_return Status();
  }

  /// Acknowledges nothing, so it can be repeated.
  Task<Result<std::multiset<Bytes>>> content_of(Bytes queue) {
    CO_TRY(const auto client, co_await open(0));
    CO_TRY(const auto declared, co_await client->call({.id = queue_declare, .queue = queue, .passive = true}));
    CO_TRY_STATUS(co_await client->call({.id = basic_consume, .queue = queue}));
    std::multiset<Bytes> bodies;
    while (bodies.size() < declared.method().message_count) {
      CO_TRY(const amqp::Client::Received message, co_await client->next());
      bodies.insert(message.body);
    }
    CO_TRY_STATUS(co_await client->call({.id = channel_close}));
    co_return bodies;
  }

  Task<Status> check_balance() {
    std::map<BytesView, std::multiset<Bytes>> found;
    for (const BytesView word : queue_words) {
      CO_TRY(found[word], co_await content_of(named(word)));
    }
    for (uint64_t number = 0; number < orders_; ++number) {
      const Bytes order = std::to_string(number);
      const size_t open = found["orders"].count(order), debits = found["debits"].count(order);
      const size_t credits = found["credits"].count(order) + found["booked"].count(order);
      const bool is_lost = open + debits < confirmed_.count(order) ||
                           std::min(debits, credits) < transferred_.count(order) ||
                           found["booked"].count(order) < booked_.count(order);
      if (is_lost || open + debits > 1 || debits != credits)
        co_return fail(ErrorCode::corrupt, "the order {} is open {} times, and has {} debits and {} credits", order,
                       open, debits, credits);
    }
    co_return Status();
  }

  const TransferPlan plan_;
  uint64_t orders_ = 0;
  std::set<Bytes> confirmed_, transferred_, booked_;  // by commits that were answered
};

}  // namespace

TransferPlan TransferPlan::from(Random& random) {
  return {.suffix = random.below(1000), .length_max = random.between(1, 6)};
}

std::unique_ptr<simulation::Workload> make_transfer_workload(simulation::ClientView& cluster,
                                                             simulation::Verdict& verdict, TransferPlan plan) {
  return std::make_unique<TransferWorkload>(cluster, verdict, plan);
}

}  // namespace asterism::queues
