#include "services/tables/simulation/emergency_load.h"

#include <set>

#include "front/simulation/emergency_workload.h"

namespace asterism::simulation {
namespace {

class EmergencyKeyspaces final : public EmergencyWorkload {
 public:
  EmergencyKeyspaces(ClientView& cluster, Verdict& verdict, size_t nodes) : EmergencyWorkload(cluster, verdict, 87) {
    for (size_t replicas = 1; replicas <= std::min<size_t>(nodes, 3); ++replicas)
      if (random_.chance(0.6)) keyspaces_.push_back({fmt::format("rows{}", replicas), replicas});
  }

  std::string describe() const override { return fmt::format("{} keyspaces", keyspaces_.size()); }
  void start() override {}
  Task<void> final_check() override { co_return; }

  void accept_loss(std::string_view report, Destruction destruction) override {
    for (Rows& keyspace : keyspaces_) {
      if (!report.contains(keyspace.name)) continue;
      // The rows of a shard that has moved to a node are lost with it, also before that node is a member.
      if (2 * destruction.replicas <= keyspace.replicas && keyspace.replicas > 1)
        verdict_.fail(
            fmt::format("{} replicas were destroyed, and the operator is told: {}", destruction.replicas, report));
      keyspace.acknowledged.clear();
    }
  }

  Task<Status> set_up_as_neighbour(Neighbours& neighbours) override {
    for (const Rows& keyspace : keyspaces_) {
      const std::string replication =
          fmt::format("{{'class': 'SimpleStrategy', 'replication_factor': {}}}", keyspace.replicas);
      for (const std::string& text :
           {fmt::format("CREATE KEYSPACE IF NOT EXISTS {} WITH replication = {}", keyspace.name, replication),
            fmt::format("CREATE TABLE IF NOT EXISTS {}.t (k int PRIMARY KEY)", keyspace.name)}) {
        CO_TRY(std::ignore, co_await neighbours.tables->execute("", {text}));
      }
    }
    co_return Status();
  }

  Task<Status> use_as_neighbour(Neighbours& neighbours) override {
    if (!keyspaces_.empty()) co_return co_await insert(neighbours, keyspaces_[random_.below(keyspaces_.size())]);
    co_return Status();
  }

  Task<Status> check_as_neighbour(Neighbours& neighbours) override {
    for (Rows& keyspace : keyspaces_) {
      CO_TRY_STATUS(co_await insert(neighbours, keyspace));
      std::set<std::string> missing = keyspace.acknowledged;
      TableAccess::Statement select{fmt::format("SELECT k FROM {}.t", keyspace.name)};
      do {
        CO_TRY(TableAccess::Rows page, co_await neighbours.tables->execute("", select));
        for (const auto& row : page.rows) missing.erase(row.at(0).value());
        select.page = std::move(page.next);
      } while (select.page);
      if (!missing.empty()) verdict_.fail(fmt::format("{} has lost row {}", keyspace.name, *missing.begin()));
    }
    co_return Status();
  }

 private:
  struct Rows {
    std::string name;
    size_t replicas = 0;
    std::set<std::string> acknowledged{};
  };

  Task<Status> insert(Neighbours& neighbours, Rows& keyspace) {
    const std::string key = std::to_string(++keys_);
    const std::string text = fmt::format("INSERT INTO {}.t (k) VALUES ({})", keyspace.name, key);
    CO_TRY(std::ignore, co_await neighbours.tables->execute("", {text}));
    keyspace.acknowledged.insert(key);
    ++operations_;
    co_return Status();
  }

  std::vector<Rows> keyspaces_;
  uint64_t keys_ = 0;
};

}  // namespace

std::unique_ptr<EmergencyWorkload> make_emergency_keyspaces(ClientView& cluster, Verdict& verdict, size_t nodes) {
  return std::make_unique<EmergencyKeyspaces>(cluster, verdict, nodes);
}

}  // namespace asterism::simulation
