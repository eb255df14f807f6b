// Keyspaces, tables and topics that are created, filled, altered, granted, dropped and created again under faults.
// In the end each is as its last acknowledged step left it, or as the one step after that which got no answer.
#pragma once

#include <deque>

#include "simulator/cluster.h"
#include "simulator/session.h"

namespace asterism::simulation {

/// A keyspace with one table, or a topic with one partition, as a client changes and sees it.
class Definition {
 public:
  struct State {
    bool exists = false, granted = false;
    bool has_table = false, has_column = false;
    size_t comment_bytes = 0;
    std::vector<std::string> values;  // of rows or records
    bool operator==(const State&) const = default;
  };
  struct Client {
    SimulatedCluster& cluster;
    Verdict& verdict;
    sim::Machine& machine;
    Session& session;  // says which node is asked
    sim::SeededRandom random;
    int long_comments_left = 0;
  };
  static constexpr Duration patience = 3s;  // for one request

  Definition(Client& client, std::string name) : client_(client), name_(std::move(name)) {}
  virtual ~Definition() = default;

  /// That rights are granted on.
  virtual std::string resource() const = 0;
  /// Takes a random step, and changes the state to what follows from it. False: it may or may not take effect.
  virtual Task<bool> step(State& state) = 0;
  /// All but `granted`, through a node that has caught up. Empty where a request fails.
  virtual Task<std::optional<State>> observe() = 0;

 protected:
  Client& client_;
  const std::string name_;
};

std::unique_ptr<Definition> make_keyspace_definition(Definition::Client& client, std::string name);
std::unique_ptr<Definition> make_topic_definition(Definition::Client& client, std::string name);

class DefinitionLoad : public Workload {
 public:
  /// Nodes get this limit for records of their write-ahead log. One long comment fits into a record; all do not.
  static constexpr uint64_t wal_record_bytes = 128 << 10;

  DefinitionLoad(SimulatedCluster& cluster, Verdict& verdict);
  std::string describe() const override { return "definitions come and go"; }

  /// Asks for a topic as soon as a node accepts connections, before the cluster is formed.
  void start_early();
  /// Creates the role that rights are granted to.
  Task<void> set_up() override;
  void start() override;
  /// On a cluster that is whole again. No node may keep files of a deleted topic either.
  Task<void> final_check() override;

 private:
  struct Tracked {
    Definition::Client& client;
    std::unique_ptr<Definition> definition;
    Definition::State acknowledged{}, attempted{};
  };

  Task<void> create_early();
  Task<void> work(Definition::Client& client, bool topics);
  Task<bool> step(Tracked& tracked);
  Task<Result<Bytes>> change_access(size_t node, Bytes command);
  Task<bool> check(Tracked& tracked);
  void check_disk(size_t node);

  SimulatedCluster& nodes_;
  std::deque<Definition::Client> clients_;
  std::deque<Tracked> tracked_;
};

}  // namespace asterism::simulation
