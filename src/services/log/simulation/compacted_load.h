// A compacted topic in the simulator. Producers write and delete a few keys; whoever reads from the beginning to the
// end must know the last value of each, whichever compactions happen meanwhile.
#pragma once

#include "front/simulation/workload.h"
#include "services/log/records/record_batch.h"
#include "services/log/simulation/session.h"

namespace asterism::simulation {

class CompactedLoad : public Workload {
 public:
  CompactedLoad(ClientView& cluster, Verdict& verdict, Random& plan);
  std::string describe() const override;

  Task<void> set_up() override;
  void start() override;
  Task<void> final_check() override;

 private:
  using State = std::map<Bytes, Bytes>;
  /// What a consumer has made of the records before `position`.
  struct Reading {
    int64_t position = 0;
    int64_t compacted_bound = 0;  // the highest end that it has heard of: no compaction that it met went further
    State state{};
    size_t records = 0;
  };

  Task<void> produce(size_t producer);
  Task<std::optional<int64_t>> send(KafkaSession& session, const Bytes& batch);
  Task<void> consume(size_t consumer);
  Task<bool> read_on(KafkaSession& session, Reading& reading, bool from_any_node);
  void take(const kafka::Records& fetched, Reading& reading);
  void see(const kafka::Record& record);
  void check_readings();
  Task<Reading> read_all(KafkaSession& session);

  const uint64_t keys_;
  const bool by_lag_;             // else by the ratio of dirty bytes
  const bool tombstones_expire_;  // during the run
  std::array<size_t, 1> leaders_{};
  std::map<int64_t, kafka::Record> records_;  // that were acknowledged or read, by offset
  int64_t acknowledged_ = 0;
  std::vector<Reading> ended_;  // that had reached the end
};

}  // namespace asterism::simulation
