// A topic in the simulator. Idempotent producers write and consumers read by Kafka's protocol over the network; every
// record must be stored once, in its producer's order, and stay where a consumer saw it.
#pragma once

#include "front/simulation/workload.h"
#include "services/log/kafka/messages/all.h"
#include "services/log/records/record_batch.h"

namespace asterism::simulation {

/// How busy the topic of a run is.
struct TopicPlan {
  uint32_t partitions = 1;
  int16_t copies = 3;
  uint32_t producers = 2, consumers = 1;
  Duration think_most = 50ms;
  Duration patience = 1s;  // for one request

  static TopicPlan from(Random& random);
  std::string describe() const;
};

class TopicLoad : public Workload {
 public:
  TopicLoad(ClientView& cluster, Verdict& verdict, Random& plan);
  TopicLoad(ClientView& cluster, Verdict& verdict, TopicPlan plan);
  std::string describe() const override { return plan_.describe(); }

  /// Fails the verdict where that takes more than the limit.
  Task<void> set_up() override;
  void start() override;
  /// Makes one more topic, with a single replica, and writes to it: nodes that restart now may not know it yet.
  Task<void> change_late() override;
  /// On a cluster that is whole again: one more producer writes to every partition; then reads everything
  /// and compares it with what was sent.
  Task<void> final_check() override;
  /// As a consumer with `client.rack` does.
  Task<Status> read_locally(Site site) override;

 private:
  class Session;

  /// Partitions are numbered through: the late topic's only one comes behind those of the first.
  struct Place {
    const char* topic;
    int32_t partition;
  };
  Place place(size_t partition) const;

  Task<void> create(const char* topic, uint32_t partitions, int16_t copies);
  Task<int64_t> new_producer(Session& session);
  Task<void> produce(uint32_t producer);
  Task<void> produce_batch(Session& session, uint32_t producer, int64_t id, size_t partition);
  Task<bool> send(Session& session, size_t partition, const Bytes& batch);
  Task<void> consume(uint32_t consumer);
  Task<bool> read_on(Session& session, size_t partition, uint64_t& position);
  kafka::FetchRequest fetch_of(Session& session, size_t partition, uint64_t position) const;
  void see(size_t partition, const kafka::Record& record);
  void check_order(size_t partition);

  TopicPlan plan_;
  size_t partitions_;                           // of both topics, as far as they were made
  std::vector<size_t> leaders_;                 // of each partition: the node that was last heard to be it
  std::vector<std::vector<std::string>> seen_;  // of each partition: its records, by offset
  std::vector<std::vector<int32_t>> sent_;      // by each producer to each partition: how many records
};

}  // namespace asterism::simulation
