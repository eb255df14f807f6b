// Rows that move between the values of an indexed column, while the index is dropped and built again. A search at
// QUORUM must give what reads of all rows at QUORUM could give. A view by that column must equal the table in the end.
#pragma once

#include <array>

#include "simulator/session.h"

namespace asterism::simulation {

class IndexedRowLoad final : public Workload {
 public:
  IndexedRowLoad(SimulatedCluster& cluster, Verdict& verdict) : Workload(cluster, verdict, 120), nodes_(cluster) {}
  std::string describe() const override { return "searches of an index"; }

  Task<void> set_up() override;
  void start() override;
  /// Replicas are equal by then, so each node must find every row at ONE too.
  Task<void> final_check() override;

 private:
  static constexpr size_t rows = 48, partitions = 16, groups = 3;
  /// The rows as searches for one group see them: a write of another group is a deletion.
  using GroupHistory = std::array<RowHistory, rows>;

  Task<void> work(size_t client);
  Task<void> rebuild_index();
  Task<Answer> compare_view(Session& session);
  Task<Answer> write(Session& session);
  Task<Answer> search(Session& session, size_t group, Consistency level);
  Task<void> insist(std::string_view what, std::function<Task<Answer>()> request);

  SimulatedCluster& nodes_;
  std::array<GroupHistory, groups> histories_;
  int64_t timestamp_us_ = 0;
};

}  // namespace asterism::simulation
