#include "services/tables/coordinator/paxos_proposer.h"
#include "services/tables/coordinator/simulated_replicas.h"

namespace asterism::tables {
namespace paxos_test {

using enum Consistency;

Mutation put(const std::string& key, const std::string& value, int64_t timestamp_us) {
  Mutation mutation(16, SimulatedReplicas::token(key), key);
  Row row;
  row.cells.push_back({.column = 2, .path = {}, .timestamp_us = timestamp_us, .value = value});
  mutation.add_row("", row);
  return mutation;
}

ReadCommand row_of(const std::string& key) {
  ReadCommand command;
  command.table = 16;
  command.token = SimulatedReplicas::token(key);
  command.partition_key = key;
  command.slices = {{}};
  command.whole_keys = true;
  return command;
}

Task<Served<void>> append(SimulatedServices& node, std::string key, std::string suffix, Consistency commit = quorum) {
  const auto decide = [&](std::span<ReadPage> pages, int64_t timestamp_us) {
    Row row;
    for (const LivePartition& partition : pages.front().partitions)
      EXPECT_TRUE(partition.read(partition.rows.at(0), row));
    const std::string old(row.cells.empty() ? "" : row.cells.front().value);
    return Decision{.mutation = put(key, old + suffix, timestamp_us), .newest_us = timestamp_us};
  };
  const ConditionalWrite write{.table = node.schema.table(16),
                               .read = row_of(key),
                               .commit = commit,
                               .deadline = node.machine.executor().now() + 5s,
                               .decide = decide};
  co_return co_await node.coordinator.write_if(write);
}

struct PaxosReplicas : SimulatedReplicas {
  explicit PaxosReplicas(uint32_t members = machines) : SimulatedReplicas(3, std::nullopt, members) {}
  int64_t now_us() { return machine(0).executor().clock().wall_now().us; }
  Result<PaxosReply> serve(size_t at, PaxosRequest::Kind kind, const std::string& key, PaxosState state) {
    const Shard& shard = *node(at).cluster.find("ks", token(key));
    const PaxosRequest request{
        .kind = kind, .view = {.shards = {{shard.id, shard.epoch}}}, .read = row_of(key), .state = std::move(state)};
    return run(at, node(at).acceptor.serve(request, machine(at).executor().now() + 2s));
  }
  /// What a proposer leaves that has won a ballot, and dies when these acceptors have voted.
  void abandon(const std::string& key, const std::vector<size_t>& voters, int64_t timestamp_us) {
    const Ballot ballot = now_us();
    for (NodeId replica : node(0).cluster.find("ks", token(key))->replicas)
      ASSERT_EQ(serve(replica.value - 1, PaxosRequest::Kind::prepare, key, {.promised = ballot})->refused_for, 0);
    const Proposal proposal{.id = {timestamp_us, ballot}, .mutation = put(key, "left", timestamp_us).take()};
    const PaxosState state{.promised = ballot, .accepted = ballot, .pending = proposal};
    for (size_t voter : voters) ASSERT_EQ(serve(voter, PaxosRequest::Kind::accept, key, state)->refused_for, 0);
  }
  PaxosState state(size_t at, const std::string& key) {
    return *PaxosState::decode(
        node(at).replica.top_of(partition_prefix(paxos_table_of(16), token(key), key))->only_row);
  }
};

TEST(PaxosState, MergesAsItsRowDoes) {
  std::vector<PaxosState> states{{}};
  for (const Ballot ballot : {1'000'000, 2'000'000, 3'000'000}) {
    const Proposal proposal{.id = {ballot + 1, ballot}, .mutation = put("k", "v", ballot + 1).take()};
    states.push_back({.promised = ballot});
    states.push_back({.promised = ballot, .accepted = ballot, .pending = proposal});
    states.push_back({.promised = ballot, .accepted = ballot, .committed = proposal.id});
  }
  const Bytes key = partition_prefix(paxos_table_of(16), 0, "k") + static_cast<char>(Place::row);
  for (const PaxosState& first : states) {
    for (PaxosState second : states) {
      Bytes row;
      ASSERT_TRUE(merge_versions(key, {first.encode(), second.encode()}, row));
      second.merge(first);
      EXPECT_EQ(*PaxosState::decode(row), second);
      const Bytes left = purge_version(Place::row, row, {}, 10)->value_or(row);
      EXPECT_EQ(PaxosState::decode(left)->pending, second.pending) << "only a pending proposal outlives a purge";
      EXPECT_EQ(PaxosState::decode(left)->promised, second.pending ? second.accepted : 0);
    }
  }
}

TEST(Paxos, ContendersTakeTurnsAndNoneFails) {
  constexpr size_t each = 40;
  PaxosReplicas cluster;
  size_t ended = 0;
  for (size_t i = 0; i < 3 * each; ++i) {
    cluster.machine(i % 3).spawn([](Task<Served<void>> write, size_t& count) -> Task<void> {
      EXPECT_TRUE(co_await std::move(write));
      ++count;
    }(append(cluster.node(i % 3), "k", std::to_string(i % 3)), ended));
  }
  ASSERT_TRUE(cluster.simulation.run_until([&] { return ended == 3 * each; }, 10s));
  const std::string order = *cluster.read(0, "k", serial);
  for (char node : {'0', '1', '2'}) {
    EXPECT_EQ(std::ranges::count(order, node), each);
    EXPECT_GE(std::ranges::count(order.substr(0, 30), node), 7) << order;
  }
  cluster.simulation.run_for(100ms);
  for (size_t i = 0; i < 3; ++i) EXPECT_EQ(cluster.node(i).acceptor.partitions_in_memory(), 0u);
}

TEST(Paxos, AProposalThatAQuorumAcceptedOutlivesAPowerFailure) {
  PaxosReplicas cluster;
  cluster.abandon("k", {0, 1}, cluster.now_us() + 3'600'000'000);
  for (size_t i = 0; i < 3; ++i) cluster.machine(i).crash(sim::Crash::power);
  for (size_t i = 0; i < 3; ++i) cluster.machine(i).start();
  cluster.run_until_quiet();
  cluster.down(0);
  ASSERT_TRUE(cluster.run(2, append(cluster.node(2), "k", "+")));
  EXPECT_EQ(*cluster.read(2, "k", quorum), "left+") << "although the first proposer's clock was an hour ahead";
}

TEST(Paxos, AProposalThatASerialReadMissedNeverAppears) {
  PaxosReplicas cluster;
  cluster.abandon("k", {0}, cluster.now_us());
  cluster.down(0);
  EXPECT_EQ(*cluster.read(1, "k", serial), "");
  for (size_t i = 1; i < 3; ++i) cluster.machine(i).crash(sim::Crash::power);
  cluster.machine(1).start();
  cluster.machine(2).start();
  cluster.up(0);
  cluster.down(1);
  EXPECT_EQ(*cluster.read(0, "k", serial), "");
}

TEST(Paxos, NothingIsProposedWithoutTheReplicasOfBothLevels) {
  PaxosReplicas cluster;
  cluster.down(2);
  EXPECT_EQ(cluster.run(0, append(cluster.node(0), "k", "a", all)).error().kind, RequestFailure::Kind::unavailable);
  cluster.node(1).service.set_rebuilding(true);
  EXPECT_FALSE(cluster.run(0, append(cluster.node(0), "k", "b", one)));
  EXPECT_EQ(cluster.state(1, "k"), PaxosState()) << "a replica that is being rebuilt promises nothing";
  cluster.node(1).service.set_rebuilding(false);
  EXPECT_EQ(*cluster.read(0, "k", serial), "");
}

TEST(Paxos, AProposalThatIsTooLargeForItsLinksBlocksNothing) {
  PaxosReplicas cluster;
  const std::string large(8 << 20, 'x');
  ASSERT_TRUE(cluster.run(0, append(cluster.node(0), "fast", large)));
  for (uint32_t from = 0; from < 3; ++from)
    for (uint32_t to = 0; to < 3; ++to) cluster.simulation.network().slow_down(from, to, 1 << 20, 1h);
  cluster.simulation.run_for(20s);
  EXPECT_EQ(cluster.run(0, append(cluster.node(0), "k", large)).error().kind, RequestFailure::Kind::timeout);
  cluster.simulation.run_for(10s);
  for (size_t at = 0; at < 3; ++at) ASSERT_TRUE(cluster.run(at, append(cluster.node(at), "k", "+"))) << at;
  EXPECT_EQ(*cluster.read(0, "k", serial), "+++");
}

TEST(Paxos, StateMovesWithItsShard) {
  PaxosReplicas cluster(2);
  cluster.add_third();
  const std::string key = cluster.key_that_moves();
  cluster.abandon(key, {0}, cluster.now_us());
  cluster.start_movers();
  ASSERT_TRUE(cluster.simulation.run_until([&] { return cluster.state(0, key) == PaxosState(); }, 60s));
  EXPECT_EQ(*cluster.read(1, key, serial), "left");
}

TEST(Paxos, APendingProposalCannotBringBackAPurgedRow) {
  PaxosReplicas cluster;
  cluster.abandon("k", {0, 1}, cluster.clock++);
  ASSERT_TRUE(cluster.write(0, "k", "", all));
  for (size_t i = 0; i < 3; ++i) cluster.node(i).anti_entropy.start();
  for (int i = 0; cluster.stores(0, "k") || cluster.stores(1, "k") || cluster.stores(2, "k"); ++i) {
    ASSERT_LT(i, 100) << "the proposal holds the tombstone back for good";
    ASSERT_TRUE(cluster.write(0, "busy", "v", all));
    cluster.simulation.run_for(15s);
  }
  EXPECT_EQ(*cluster.read(0, "k", serial), "");
}

}  // namespace paxos_test
}  // namespace asterism::tables
