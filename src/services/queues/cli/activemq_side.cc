// ActiveMQ Classic or Artemis as an end of a move. AMQP 1.0 tells nothing of its queues, which it creates at their
// first use.
#include "services/queues/cli/amqp1_backlog.h"
#include "services/queues/cli/amqp1_client.h"
#include "services/queues/cli/broker_side.h"

namespace asterism::queues::moving {

namespace {

class ActiveMqSide final : public BrokerSide {
 public:
  explicit ActiveMqSide(const Selection& selection) : selection_(selection) {}

  Task<Result<bool>> greet() override {
    CO_TRY(const auto client, co_await Amqp1Client::open(access, access.address.host));
    CO_TRY_STATUS(co_await client->close());
    co_return client->is_asterism();
  }

  Task<Result<boost::json::object>> definitions() override { co_return boost::json::object(); }
  Task<Result<std::vector<std::string>>> define(boost::json::object) override { co_return std::vector<std::string>(); }

  Task<Result<std::vector<QueueFacts>>> list() override {
    std::vector<QueueFacts> queues;
    queues.reserve(selection_.queues.size());
    for (const std::string& name : selection_.queues) queues.push_back({.vhost = *selection_.vhost, .name = name});
    co_return queues;
  }

  Task<Result<QueueFacts>> describe(const QueueFacts& queue) override {
    co_return QueueFacts{.vhost = queue.vhost, .name = queue.name};
  }

  Task<Result<std::unique_ptr<BacklogReader>>> read(const QueueFacts& queue) override {
    return open_amqp1_reader(access, {.hostname = access.address.host, .address = queue.name});
  }

  Task<Result<std::unique_ptr<BacklogWriter>>> write(const QueueFacts& queue) override {
    return open_amqp1_writer(access, {.hostname = access.address.host, .address = queue.name});
  }

 private:
  const Selection& selection_;
};

/// The broker would mix the messages of several queues, or accept messages for a topic and keep none.
bool may_mean_other_destinations(std::string_view name) {
  return name.find_first_of(",*>#") != name.npos || name.contains("://") || name.starts_with('/');
}

}  // namespace

Result<std::unique_ptr<BrokerSide>> activemq_side(const BrokerUrl& url, const MoveOptions& options, Network& plain,
                                                  Network& tls) {
  if (options.selection.queues.empty())
    return fail(ErrorCode::invalid_argument, "for ActiveMQ and Artemis, name each queue with --queue");
  if (!options.management.empty()) return fail(ErrorCode::invalid_argument, "--management is for RabbitMQ");
  for (const std::string& name : options.selection.queues)
    if (may_mean_other_destinations(name))
      return fail(ErrorCode::invalid_argument, "--queue takes the plain name of one queue, not '{}'", name);
  auto side = std::make_unique<ActiveMqSide>(options.selection);
  side->access = {.network = url.tls ? &tls : &plain,
                  .address = url.address,
                  .user = url.user,
                  .password = url.password,
                  .checks_user_id = false};
  return side;
}

}  // namespace asterism::queues::moving
