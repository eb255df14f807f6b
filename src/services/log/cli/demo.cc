// The demo's part of the log: a record for each order.
#include "front/command/demo_part.h"
#include "services/log/cli/commands.h"
#include "services/log/cli/log_access.h"
#include "services/log/records/partitioner.h"
#include "services/log/records/record_batch.h"

namespace asterism {
namespace {

class LogDemo final : public DemoPart {
 public:
  LogDemo(RealCore& core, std::unique_ptr<LogAccess> log) : core_(core), log_(std::move(log)) {}

  Task<Status> set_up() override {
    const auto found = co_await log_->find_topic(demo_name);
    if (found) co_return co_await check_mark();
    // A user who may only create topics is not told whether one exists.
    if (found.error().code != ErrorCode::not_found && found.error().code != ErrorCode::unauthorized)
      co_return fail(found.error());
    kafka::CreateTopicsRequest request;
    request.topics.push_back({demo_name, partitions, usual_replicas, {}, {}});
    for (const auto& [name, value] : settings) request.topics[0].configs.push_back({name, value});
    request.timeout_ms = answer_within_ms;
    CO_TRY(const auto response, co_await log_->ask_any<kafka::CreateTopicsResponse>(std::move(request)));
    for (const auto& topic : response.topics) CO_TRY_STATUS(check(topic.error, topic.error_message));
    co_return Status();
  }

  Task<Status> serve(ShopOrders orders) override {
    if (!topic_) {
      CO_TRY(topic_, co_await log_->find_topic(demo_name));
    }
    for (const ShopOrder& order : orders) {
      const Status sent = co_await send(order);
      if (sent) continue;
      topic_.reset();
      co_return sent;
    }
    co_return Status();
  }

 private:
  static constexpr int32_t partitions = 3, answer_within_ms = 10'000;
  static constexpr int16_t usual_replicas = -1;
  /// They bound the topic. A topic has no comment, so these unusual numbers are also the demo's mark.
  static constexpr std::pair<const char*, const char*> settings[] = {{"retention.bytes", "1000053"},
                                                                     {"segment.bytes", "250053"}};

  Task<Status> check_mark() {
    kafka::DescribeConfigsRequest request;
    request.resources.push_back({kafka::ResourceKind::topic, demo_name, {}});
    CO_TRY(const auto response, co_await log_->ask_any<kafka::DescribeConfigsResponse>(std::move(request)));
    size_t equal = 0;
    for (const auto& resource : response.resources) {
      CO_TRY_STATUS(check(resource.error, resource.error_message));
      for (const auto& config : resource.configs)
        for (const auto& [name, value] : settings) equal += config.name == name && config.value == value;
    }
    if (equal != std::size(settings))
      co_return fail(ErrorCode::already_exists, "the topic {} is not the demo's", demo_name);
    co_return Status();
  }

  Task<Status> send(const ShopOrder& order) {
    std::vector<kafka::Record> records(1);
    records[0].timestamp = core_.clock().wall_now().us / 1000;
    records[0].key = Bytes(order.customer);
    records[0].value = order.csv();
    const Bytes batch = kafka::write_batch(records);
    const size_t partition = kafka::partition_of(order.customer, topic_->leaders.size());
    const std::optional<Address> leader = topic_->leaders[partition];
    if (!leader) co_return fail(ErrorCode::unavailable, "partition {} has no leader", partition);
    kafka::ProduceRequest request;
    request.acks = -1;
    request.timeout_ms = answer_within_ms;
    request.topics.push_back({demo_name, {{static_cast<int32_t>(partition), {{BytesView(batch)}}}}});
    CO_TRY(const auto response, co_await log_->ask<kafka::ProduceResponse>(*leader, std::move(request)));
    for (const auto& topic : response.topics)
      for (const auto& answered : topic.partitions) CO_TRY_STATUS(check(answered.error));
    co_return Status();
  }

  RealCore& core_;
  const std::unique_ptr<LogAccess> log_;
  std::optional<LogAccess::Topic> topic_;  // empty: its leaders are to be looked up
};

Result<std::unique_ptr<DemoPart>> open_log_demo(const DemoAccess& access) {
  TRY(auto log,
      LogAccess::open(access.core, {.data = access.data, .user = access.user, .password_file = access.password_file}));
  return std::make_unique<LogDemo>(access.core, std::move(log));
}

}  // namespace

DemoPartKind log_demo() {
  return {.service = "log",
          .makes = "a record for each order in the topic asterism_demo",
          .look = "consume asterism_demo --count 5",
          .open = open_log_demo};
}

}  // namespace asterism
