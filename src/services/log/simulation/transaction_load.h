// Transactions in the simulator. Each worker copies the numbers from 0 on into a topic, and commits how far it has come
// as an offset of a consumer group. Two instances of a worker compete for its transactional id. Whoever reads committed
// records must find each number below that offset once, and no other.
#pragma once

#include "front/simulation/workload.h"
#include "services/log/simulation/session.h"

namespace asterism::simulation {

class TransactionLoad : public Workload {
 public:
  TransactionLoad(ClientView& cluster, Verdict& verdict, Random& plan);
  std::string describe() const override;

  Task<void> set_up() override;
  void start() override;
  Task<void> final_check() override;

 private:
  static constexpr size_t workers = 2, partitions = 3;

  /// One producer, from its start to its first error.
  struct Instance {
    KafkaSession& session;
    size_t worker = 0;
    bool is_second_generation = false;
    size_t coordinator = 0, group_coordinator = 0;  // nodes
    int64_t producer = -1;
    int16_t epoch = -1;
    std::array<int32_t, partitions> sequences{};
    int64_t next = 0;  // number

    std::string id() const { return fmt::format("worker-{}", worker); }
  };
  /// What a consumer has read of one partition.
  struct Reading {
    size_t partition = 0;
    int64_t position = 0;
    std::set<Bytes> keys{};
  };
  using Attempt = std::function<Task<std::optional<kafka::Error>>()>;

  Task<bool> insist(Instance& instance, Attempt attempt);
  Task<void> find_nodes(Instance& instance);
  Task<void> work(size_t worker, size_t client);
  Task<bool> begin(Instance& instance);
  Task<bool> fetch_offset(Instance& instance);
  Task<bool> transact(Instance& instance);
  Task<bool> write(Instance& instance, int64_t number, size_t transaction);
  Task<bool> hold_offset(Instance& instance, int64_t offset);
  Task<bool> end(Instance& instance, bool commits);
  Task<void> consume(size_t consumer);
  Task<bool> read_on(KafkaSession& session, Reading& reading, bool from_any_node);
  void take(const kafka::Records& fetched, kafka::CommittedBatches& committed, Reading& reading);

  const bool is_compacted_;
  const double second_generation_share_;
  std::array<size_t, partitions> leaders_{};
  std::vector<bool> commit_asked_;  // by transaction, which each record names
  std::array<int64_t, workers> acknowledged_{};
  std::map<Bytes, std::pair<size_t, int64_t>> places_;  // partition and offset of each key that was read
};

}  // namespace asterism::simulation
