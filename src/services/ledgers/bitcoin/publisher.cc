#include "services/ledgers/bitcoin/publisher.h"

#include "engine/runtime/io.h"
#include "services/ledgers/bitcoin/zmtp.h"

namespace asterism::bitcoin {
namespace {

constexpr size_t read_bytes = 4 << 10, write_bytes = 256 << 10;
constexpr Duration handshake_limit = 30s;

}  // namespace

struct Publisher::Subscription {
  Stream& stream;
  zmtp::Subscriber subscriber{};
  std::deque<std::shared_ptr<const Bytes>> waiting{};
  size_t waiting_bytes = 0;
  WaitQueue output{};

  void send(std::shared_ptr<const Bytes> message) {
    waiting_bytes += message->size();
    waiting.push_back(std::move(message));
    output.wake_all();
  }
};

Publisher::Publisher(BitcoinNode& node, Executor& executor, Network& network, Log log)
    : node_(node),
      executor_(executor),
      log_(std::move(log)),
      tasks_(executor),
      connections_(executor, network, subscribers_max) {}

Status Publisher::listen(const Address& address, Port port) {
  TRY_STATUS(connections_.listen(address, [this](std::unique_ptr<Stream> stream) -> Task<void> {
    if (co_await node_.open()) co_await serve(std::move(stream));
  }));
  log_.info("Bitcoin's notifications are served by ZMQ at {}", address.to_string());
  (port == Port::general ? general_ : transactions_) = address;
  return {};
}

void Publisher::stop() {
  connections_.stop();
  tasks_.cancel();
}

Task<void> Publisher::serve(std::unique_ptr<Stream> stream) {
  if (!notifications_) {
    notifications_.emplace(
        node_.chain(),
        [this](std::string_view topic, BytesView body, uint32_t number) { publish(topic, body, number); },
        [this] { pool_changed_.wake_all(); });
    tasks_.spawn(tell_pool_changes());
  }
  Subscription subscription{.stream = *stream};
  subscriptions_.insert(&subscription);
  struct Leaving {
    Publisher& self;
    Subscription& subscription;
    ~Leaving() { self.subscriptions_.erase(&subscription); }
  } const leaving{*this, subscription};
  subscription.send(std::make_shared<const Bytes>(zmtp::greeting()));
  TaskGroup beside(executor_);
  beside.spawn(write_waiting(subscription));
  beside.spawn([](Subscription& waited_for) -> Task<void> {
    co_await sleep_for(handshake_limit);
    if (!waited_for.subscriber.is_ready()) waited_for.stream.close();
  }(subscription));
  while (true) {
    const auto bytes = co_await read(*stream, read_bytes);
    if (!bytes || bytes->empty()) co_return;
    Bytes answer;
    if (!subscription.subscriber.receive(*bytes, answer)) co_return;
    if (answer.empty()) continue;
    if (subscription.waiting_bytes > waiting_bytes_max) co_return;  // it asks and does not read
    subscription.send(std::make_shared<const Bytes>(std::move(answer)));
  }
}

Task<void> Publisher::write_waiting(Subscription& subscription) {
  auto& waiting = subscription.waiting;
  while (true) {
    Buffers pieces;
    size_t bytes = 0;
    for (; !waiting.empty() && bytes < write_bytes; waiting.pop_front()) {
      pieces.push_back(*waiting.front());
      bytes += pieces.back().size();
    }
    if (pieces.empty()) {
      co_await subscription.output.wait();
      continue;
    }
    subscription.waiting_bytes -= bytes;
    if (!co_await write(subscription.stream, std::move(pieces))) co_return subscription.stream.close();
  }
}

Task<void> Publisher::tell_pool_changes() {
  while (true) {
    notifications_->tell_pool_changes();
    co_await pool_changed_.wait();
  }
}

void Publisher::publish(std::string_view topic, BytesView body, uint32_t number) {
  std::shared_ptr<const Bytes> message;
  for (Subscription* subscription : subscriptions_) {
    if (!subscription->subscriber.wants(topic)) continue;
    if (!message) {
      Bytes count;
      ByteWriter(count).u32_le(number);
      message = std::make_shared<const Bytes>(zmtp::encode_message(std::array<BytesView, 3>{topic, body, count}));
    }
    const bool has_room =
        subscription->waiting.empty() || (subscription->waiting.size() < waiting_max &&
                                          subscription->waiting_bytes + message->size() <= waiting_bytes_max);
    if (has_room) subscription->send(message);
  }
}

}  // namespace asterism::bitcoin
