// Sessions and watches over real RPC, write-ahead log and simulated machines.
#include "services/keys/zookeeper/service.h"

#include <gtest/gtest.h>

#include "engine/runtime/sim/sim_network.h"
#include "front/service/test_service_member.h"
#include "services/keys/zookeeper/client.h"
#include "services/keys/zookeeper/limits.h"
#include "services/keys/zookeeper/test_tree.h"

namespace asterism::keys::zookeeper::service_test {

constexpr uint32_t node_count = 3;

struct Node final : TestServiceMember {
  std::unique_ptr<Service> service;

  explicit Node(sim::Machine& on) : TestServiceMember(on, {.count = node_count}) { boot(run()); }
  ~Node() override {
    if (service) service->stop();
    halt();
  }
  Task<Status> run() {
    CO_TRY_STATUS(co_await open());
    service = make_service(context());
    CO_TRY_STATUS(co_await start_and_join());
    co_return service->listen(client_port.name, {machine.host(), client_port.standard});
  }
  /// 0 before the first session.
  ShardId group() const { return cluster.groups().all().empty() ? ShardId() : cluster.groups().all().begin()->first; }
};

class ZooKeeperNodes : public testing::Test {
 protected:
  ZooKeeperNodes() {
    for (uint32_t i = 0; i < node_count; ++i)
      simulation.add_machine({}).set_process([](sim::Machine& on) { return std::make_unique<Node>(on); });
    simulation.add_machine({}).set_process([](sim::Machine&) { return std::make_unique<sim::Process>(); });
    for (uint32_t i = 0; i <= node_count; ++i) simulation.machine(i).start();
    for (uint32_t i = 0; i < node_count; ++i) EXPECT_TRUE(simulation.run_until([&] { return runs(i); }, 60s));
  }

  bool runs(uint32_t i) { return simulation.machine(i).process() != nullptr && node(i).ready; }
  Node& node(uint32_t i) { return static_cast<Node&>(*simulation.machine(i).process()); }
  sim::Machine& client_machine() { return simulation.machine(node_count); }
  uint32_t leader() {
    uint32_t found = 0;
    const auto is_found = [&] {
      for (found = 0; found < node_count; ++found)
        if (runs(found) && node(found).host.is_leader(node(found).group())) return true;
      return false;
    };
    EXPECT_TRUE(simulation.run_until(is_found, 30s));
    return found;
  }
  uint64_t log_length() {
    const Node& leading = node(leader());
    return leading.host.raft(leading.group()).last_index().value;
  }
  void cut_off(uint32_t i) { simulation.network().partition({i}, {(i + 1) % node_count, (i + 2) % node_count}); }

  template <class T>
  T finish(Task<T> task) {
    std::optional<T> outcome;
    client_machine().spawn([](Task<T> inner, std::optional<T>& out) -> Task<void> { out = co_await std::move(inner); }(
                                                                        std::move(task), outcome));
    EXPECT_TRUE(simulation.run_until([&] { return outcome.has_value(); }, 60s));
    return std::move(outcome).value();
  }
  Status connect(SessionClient& client, uint32_t to) {
    return finish(client.connect({simulation.machine(to).host(), client_port.standard}));
  }
  SessionClient& open(uint32_t at, Duration timeout = session_timeout_most) {
    SessionClient& client = clients.emplace_back(client_machine().network(), timeout);
    EXPECT_TRUE(connect(client, at));
    return client;
  }
  /// connection_loss where there is no reply.
  Code call(SessionClient& client, const Request& request) {
    const Result<SessionClient::Reply> reply = finish(client.call(request));
    return reply ? reply->code : Code::connection_loss;
  }
  Code exists(SessionClient& client, BytesView path) { return call(client, {.op = Op::exists, .path = path}); }
  /// A session of 4 s with the ephemeral znode /lock.
  SessionClient& open_holder(uint32_t at) {
    SessionClient& holder = open(at, 4s);
    EXPECT_EQ(call(holder, TestTree::creation("/lock", CreateMode::ephemeral)), Code::ok);
    EXPECT_EQ(call(holder, {.op = Op::ping}), Code::ok);
    return holder;
  }

  sim::Simulation simulation{1};
  std::deque<SessionClient> clients;
};

TEST_F(ZooKeeperNodes, CountingCreatesNoGroupAndTheGroupRestsWithoutSessions) {
  const Instant deadline = node(0).ports.executor.now() + 10s;
  std::optional<Result<Holdings>> holdings;
  node(0).machine.spawn([](Task<Result<Holdings>> counting, auto& out) -> Task<void> {
    out = co_await std::move(counting);
  }(node(0).service->holdings(deadline), holdings));
  ASSERT_TRUE(simulation.run_until([&] { return holdings.has_value(); }, 10s));
  EXPECT_EQ(holdings->value().counts[0].number, 0u);
  EXPECT_FALSE(node(0).group());

  SessionClient& client = open(0);
  EXPECT_EQ(call(client, {.op = Op::get_data, .path = "/", .watch = true}), Code::ok);
  EXPECT_EQ(call(client, {.op = Op::close_session}), Code::ok);
  const uint64_t length = log_length();
  simulation.run_for(10s);
  for (int look = 0; look < 20; ++look) {
    simulation.run_for(1s);
    for (uint32_t i = 0; i < node_count; ++i) EXPECT_EQ(node(i).host.counters().quiet, node(i).host.counters().groups);
  }
  EXPECT_EQ(log_length(), length);
}

TEST_F(ZooKeeperNodes, PingsKeepASessionWithoutLogEntries) {
  open(0);
  SessionClient& holder = open_holder(1);
  const uint64_t length = log_length();
  for (int ping = 0; ping < 15; ++ping) {
    simulation.run_for(1300ms);
    ASSERT_EQ(exists(holder, "/lock"), Code::ok);
  }
  EXPECT_EQ(log_length(), length);
}

TEST_F(ZooKeeperNodes, WritesAloneKeepASessionToo) {
  open(0);
  SessionClient& holder = open_holder(1);
  for (int write = 0; write < 100; ++write) {
    simulation.run_for(100ms);
    ASSERT_EQ(call(holder, {.op = Op::set_data, .path = "/lock"}), Code::ok);
  }
}

TEST_F(ZooKeeperNodes, ASilentSessionExpiresSoonAfterItsTimeout) {
  SessionClient& other = open(0);
  SessionClient& holder = open_holder(1);
  simulation.run_for(3900ms);
  EXPECT_EQ(exists(other, "/lock"), Code::ok);
  simulation.run_for(400ms);
  EXPECT_EQ(exists(other, "/lock"), Code::no_node);
  EXPECT_EQ(connect(holder, 2).error().code, ErrorCode::not_found);
}

TEST_F(ZooKeeperNodes, ANewLeaderStartsTimeoutsAnewAndTheOldOneExpiresNothing) {
  open(0);
  const uint32_t old_leader = leader();
  const uint32_t other = (old_leader + 1) % node_count;
  SessionClient& holder = open_holder(other);
  simulation.run_for(3s);
  cut_off(old_leader);
  simulation.run_for(3s);
  ASSERT_TRUE(connect(holder, other));
  simulation.network().heal();
  for (int look = 0; look < 10; ++look) {
    ASSERT_EQ(exists(holder, "/lock"), Code::ok);
    simulation.run_for(500ms);
  }
}

TEST_F(ZooKeeperNodes, ANodeThatIsCutOffAnswersNoPing) {
  open(0);
  const uint32_t follower = (leader() + 1) % node_count;
  SessionClient& holder = open_holder(follower);
  const Instant renewed = simulation.now();
  cut_off(follower);
  simulation.run_for(2s);
  EXPECT_EQ(call(holder, {.op = Op::ping}), Code::connection_loss);
  EXPECT_LT(simulation.now() - renewed, 2700ms);
  ASSERT_TRUE(connect(holder, (follower + 1) % node_count));
  EXPECT_EQ(exists(holder, "/lock"), Code::ok);
}

TEST_F(ZooKeeperNodes, AWatcherWhoseNodeHasLaggedTooFarGetsItsEventByReconnecting) {
  open(0);
  const uint32_t follower = (leader() + 1) % node_count;
  SessionClient& writer = open(leader());
  SessionClient& watcher = open(follower);
  ASSERT_EQ(call(watcher, {.op = Op::get_data, .path = "/", .watch = true}), Code::ok);
  cut_off(follower);
  ASSERT_EQ(call(writer, {.op = Op::set_data, .path = "/"}), Code::ok);
  const Bytes path = "/" + Bytes(path_bytes_max - 1, 'a');
  ASSERT_EQ(call(writer, TestTree::creation(path)), Code::ok);
  const Request noise{.op = Op::multi, .parts = std::vector<Request>(200, {.op = Op::set_data, .path = path})};
  for (size_t bytes = 0; bytes < recent_change_bytes_max; bytes += noise.parts.size() * path.size())
    ASSERT_EQ(call(writer, noise), Code::ok);
  simulation.network().heal();
  simulation.run_for(10s);
  EXPECT_EQ(call(watcher, {.op = Op::ping}), Code::connection_loss);
  EXPECT_TRUE(watcher.is_watching());
  ASSERT_TRUE(connect(watcher, follower));
  EXPECT_FALSE(watcher.is_watching());
}

TEST_F(ZooKeeperNodes, ASessionOutlivesItsNodeAndItsWatchFiresElsewhere) {
  SessionClient& watcher = open(0);
  const int64_t session = watcher.session();
  ASSERT_EQ(call(watcher, TestTree::creation("/mine", CreateMode::ephemeral)), Code::ok);
  ASSERT_EQ(call(watcher, {.op = Op::get_data, .path = "/mine", .watch = true}), Code::ok);
  simulation.machine(0).crash(sim::Crash::power);
  simulation.run_for(5s);
  ASSERT_TRUE(connect(watcher, 1));
  EXPECT_EQ(watcher.session(), session);
  EXPECT_TRUE(watcher.is_watching());
  ASSERT_EQ(call(open(2), {.op = Op::set_data, .path = "/mine"}), Code::ok);
  EXPECT_EQ(exists(watcher, "/mine"), Code::ok);
  EXPECT_FALSE(watcher.is_watching());
}

}  // namespace asterism::keys::zookeeper::service_test
