// A table with one replica in each datacenter. Clients write and read at QUORUM, and in the end at ONE and LOCAL_ONE.
#pragma once

#include "simulator/session.h"

namespace asterism::simulation {

class SpreadRowLoad final : public Workload {
 public:
  SpreadRowLoad(SimulatedCluster& cluster, Verdict& verdict) : Workload(cluster, verdict, 93), nodes_(cluster) {}
  std::string describe() const override { return "rows with a replica in each datacenter"; }

  Task<void> set_up() override;
  void start() override;
  /// Every acknowledged row is there, and the schema can be changed.
  Task<void> final_check() override;
  Task<Status> read_locally(Site site) override;

 private:
  Task<void> write(size_t client);
  Task<void> insist(Session& session, std::string_view what, std::function<Task<Answer>()> request);

  SimulatedCluster& nodes_;
  int64_t written_ = 0;
  std::vector<std::string> acknowledged_;  // keys, which are their rows' values too
};

}  // namespace asterism::simulation
