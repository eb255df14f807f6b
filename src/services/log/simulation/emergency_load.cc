#include "services/log/simulation/emergency_load.h"

#include "services/log/records/record_batch.h"
#include "services/log/simulation/session.h"

namespace asterism::simulation {
namespace {

constexpr Duration emergency_patience = 2s, progress_limit = 15s, emergency_think_most = 60ms;
constexpr size_t emergency_producers = 3, large_batches_most = 6, large_record_bytes = 1'000'000;
constexpr double large_share = 0.02, delete_share = 0.05;

class EmergencyTopics final : public EmergencyWorkload {
 public:
  EmergencyTopics(ClientView& cluster, Verdict& verdict, size_t nodes) : EmergencyWorkload(cluster, verdict, 84) {
    for (size_t replicas = 1; replicas <= std::min<size_t>(nodes, 3); ++replicas) {
      const auto partitions = static_cast<int32_t>(random_.between(2, 4));
      topics_.push_back({fmt::format("times{}", replicas), partitions, static_cast<int16_t>(replicas), {}, {}});
      topics_.back().configs = {{"segment.bytes", "16384"}};
      for (int32_t index = 0; index < partitions; ++index)
        partitions_.push_back({.topic = topics_.back().name, .index = index, .replicas = replicas});
    }
  }

  std::string describe() const override { return fmt::format("{} partitions", partitions_.size()); }
  Task<void> set_up() override;
  void start() override {
    for (size_t i = 0; i < emergency_producers; ++i) add_client(i, work(i % cluster_.clients()));
  }
  Task<void> final_check() override;
  void accept_loss(std::string_view report, Destruction destruction) override;
  Task<void> check_progress(size_t replicas_least, std::optional<size_t> asked) override;
  Task<Status> use_as_neighbour(Neighbours& neighbours) override {
    return neighbours.topics->append("", topics_[random_.below(topics_.size())].name, {{.value = "0 of a neighbour"}});
  }

 private:
  struct Acknowledged {
    int64_t offset = 0;
    uint64_t number = 0;  // with which its value begins
    Instant at{};
  };
  struct Partition {
    std::string topic;
    int32_t index = 0;
    size_t replicas = 0;
    size_t leader = 0;
    std::vector<Acknowledged> records{};
    int64_t deleted_before = 0;  // as far as was asked for

    std::string name() const { return fmt::format("part {} of topic {}", index, topic); }
  };
  using Numbers = std::map<int64_t, uint64_t>;  // by offset

  KafkaSession session(size_t client) { return {cluster_, client, random_.next(), emergency_patience, operations_}; }
  Instant now() { return cluster_.simulation().now(); }
  Task<void> work(size_t client);
  Task<void> find_leader(KafkaSession& session, Partition& partition, std::optional<size_t> asked = {});
  Task<std::optional<int64_t>> produce(KafkaSession& session, Partition& partition, size_t bytes);
  Task<void> delete_some(KafkaSession& session, Partition& partition);
  Task<bool> fetch(KafkaSession& session, Partition& partition, int64_t offset, Numbers& into);

  std::vector<kafka::CreateTopicsRequest::Topic> topics_;
  std::vector<Partition> partitions_;
  uint64_t numbers_ = 0;
  size_t large_batches_ = 0;
};

Task<void> EmergencyTopics::set_up() {
  KafkaSession client = session(0);
  const kafka::CreateTopicsRequest request{.topics = topics_, .timeout_ms = 1000};
  (void)co_await client.create_topics(request, Instant::never());
}

Task<void> EmergencyTopics::find_leader(KafkaSession& session, Partition& partition, std::optional<size_t> asked) {
  co_await sleep_for(sim::random_between(session.random, 10ms, 100ms));
  const auto response = co_await session.describe(asked.value_or(session.some_node()), partition.topic);
  if (!response) co_return;
  for (const auto& each : response->topics.at(0).partitions)
    if (each.index == partition.index && each.leader_id > 0) partition.leader = static_cast<size_t>(each.leader_id) - 1;
}

/// The record's offset, if it was acknowledged.
Task<std::optional<int64_t>> EmergencyTopics::produce(KafkaSession& session, Partition& partition, size_t bytes) {
  const uint64_t number = ++numbers_;
  kafka::Record record;
  record.value = fmt::format("{} {}", number, std::string(bytes, 'x'));
  const Bytes batch = kafka::write_batch({record});
  const auto answered =
      co_await session.produce(partition.leader, partition.topic, partition.index, batch, emergency_patience);
  if (!answered || answered->error != kafka::Error::none) co_return std::nullopt;
  partition.records.push_back({answered->base_offset, number, now()});
  co_return partition.records.back().offset;
}

Task<void> EmergencyTopics::delete_some(KafkaSession& session, Partition& partition) {
  if (partition.records.empty()) co_return;
  const int64_t offset = partition.records[session.random.below(partition.records.size()) / 2].offset;
  partition.deleted_before = std::max(partition.deleted_before, offset);
  const kafka::DeleteRecordsRequest request{.topics = {{partition.topic, {{partition.index, offset}}}},
                                            .timeout_ms = emergency_patience / 1ms};
  (void)co_await session.ask<kafka::DeleteRecordsResponse>(partition.leader, request);
}

/// False where the node did not serve it.
Task<bool> EmergencyTopics::fetch(KafkaSession& session, Partition& partition, int64_t offset, Numbers& into) {
  kafka::FetchRequest request;
  request.topics.push_back(
      {partition.topic, {}, {{.partition = partition.index, .fetch_offset = offset, .max_bytes = 1 << 20}}});
  const auto response =
      co_await session.ask<kafka::FetchResponse>(partition.leader, std::move(request), KafkaSession::fetch_version);
  if (!response || response->topics.empty()) co_return false;
  const auto& answered = response->topics[0].partitions.at(0);
  for (const FetchedBatch& batch : decode_fetched(answered.records, verdict_))
    for (const kafka::Record& record : batch.records) into[record.offset] = std::stoull(record.value.value());
  co_return answered.error == kafka::Error::none || answered.error == kafka::Error::offset_out_of_range;
}

Task<void> EmergencyTopics::work(size_t client) {
  KafkaSession own = session(client);
  while (goes_on()) {
    co_await sleep_for(sim::random_between(own.random, 0ms, emergency_think_most));
    Partition& partition = partitions_[own.random.below(partitions_.size())];
    // The others keep their old segments, where damage lies until somebody reads.
    if (partition.index % 2 == 0 && own.random.chance(delete_share)) co_await delete_some(own, partition);
    const bool large = own.random.chance(large_share) && large_batches_++ < large_batches_most;
    if (!co_await produce(own, partition, large ? large_record_bytes : own.random.below(3000)))
      co_await find_leader(own, partition);
  }
}

void EmergencyTopics::accept_loss(std::string_view report, Destruction destruction) {
  for (Partition& partition : partitions_) {
    const bool names_parts = report.contains("part ");
    if (!report.contains(names_parts ? partition.name() : "topic " + partition.topic)) continue;
    if (2 * destruction.replicas <= partition.replicas)
      verdict_.fail(
          fmt::format("{} replicas were destroyed, and the operator is told: {}", destruction.replicas, report));
    std::erase_if(partition.records, [&](const Acknowledged& record) { return record.at >= destruction.since; });
  }
}

Task<void> EmergencyTopics::check_progress(size_t replicas_least, std::optional<size_t> asked) {
  KafkaSession client = session(0);
  for (Partition& partition : partitions_) {
    if (partition.replicas < replicas_least) continue;
    const Instant until = now() + progress_limit;
    for (bool served = false; !served;) {
      if (now() >= until) co_return verdict_.fail(partition.name() + " takes no record, or does not serve it");
      // The other clients tell one another who leads.
      Partition own{.topic = partition.topic, .index = partition.index, .leader = asked.value_or(partition.leader)};
      co_await find_leader(client, own, asked);
      const std::optional<int64_t> offset = co_await produce(client, own, 1);
      if (!offset) continue;
      partition.records.push_back(own.records.back());
      Numbers found;
      served = co_await fetch(client, own, *offset, found) && found.contains(*offset);
    }
  }
}

Task<void> EmergencyTopics::final_check() {
  KafkaSession client = session(0);
  for (Partition& partition : partitions_) {
    Numbers found;
    const Instant until = now() + progress_limit;
    for (const Acknowledged& record : partition.records) {
      if (record.offset < partition.deleted_before) continue;
      while (!found.contains(record.offset) && !co_await fetch(client, partition, record.offset, found)) {
        if (now() >= until) co_return verdict_.fail(partition.name() + " cannot be read");
        co_await find_leader(client, partition);
      }
      if (!found.contains(record.offset) || found[record.offset] != record.number)
        co_return verdict_.fail(fmt::format("{} has lost the record at offset {}, which was acknowledged at {} ms",
                                            partition.name(), record.offset, record.at.ns / 1'000'000));
    }
  }
}

}  // namespace

std::unique_ptr<EmergencyWorkload> make_emergency_topics(ClientView& cluster, Verdict& verdict, size_t nodes) {
  return std::make_unique<EmergencyTopics>(cluster, verdict, nodes);
}

}  // namespace asterism::simulation
