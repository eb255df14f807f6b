#include "front/command/route_client.h"

#include <gtest/gtest.h>

#include <boost/json/serialize.hpp>

#include "engine/runtime/sim/machine.h"
#include "front/http/http.h"

namespace asterism {
namespace route_client_test {

const HttpResponse done = HttpResponse::json(200, "{}");
const HttpResponse no_route = HttpResponse::text(404, "no such path\n");
const HttpResponse not_done = HttpResponse::json(503, R"({"error":"no leader","code":"unavailable"})");
const HttpResponse perhaps_done = HttpResponse::json(503, R"({"error":"late","code":"timeout"})");

/// Takes what is written, and then ends as a connection does whose host has become unreachable.
struct BrokenStream final : Stream {
  explicit BrokenStream(sim::Machine& of) : machine(of) {}
  void read(size_t, Callback<Bytes> then) override {
    machine.complete([then = std::move(then)]() mutable { then(fail(ErrorCode::unavailable, "no route")); });
  }
  void write(Buffers, Callback<void> then) override {
    machine.complete([then = std::move(then)]() mutable { then({}); });
  }
  Result<size_t> try_write(BytesView) override { return 0; }
  void close() override {}
  Address local_address() const override { return {}; }
  Address remote_address() const override { return {}; }

  sim::Machine& machine;
};

/// The connection with the number `broken` is a BrokenStream.
struct BreakingNetwork final : Network {
  explicit BreakingNetwork(sim::Machine& of) : machine(of) {}
  Result<std::unique_ptr<Listener>> listen(const Address& address) override {
    return machine.network().listen(address);
  }
  void connect(const Address& address, Callback<std::unique_ptr<Stream>> then) override {
    if (++connections != broken) return machine.network().connect(address, std::move(then));
    machine.complete([this, then = std::move(then)]() mutable { then(std::make_unique<BrokenStream>(machine)); });
  }

  sim::Machine& machine;
  int connections = 0, broken = 0;
};

/// Three nodes; `calls` has the number of each node that got the call.
struct RouteClientTest : testing::Test {
  struct FakeNode {
    sim::Machine* machine = nullptr;
    HttpResponse response = done;
    Duration delay{0};
  };
  struct Serving final : sim::Process {
    Serving(sim::Machine& on, HttpRouter router)
        : server(on.executor(), std::move(on.network().listen(on.address(80)).value()), std::move(router),
                 on.log("http"), {}) {}
    HttpServer server;
  };

  RouteClientTest() {
    for (size_t i = 0; i < nodes.size(); ++i) {
      nodes[i].machine = &simulation.add_machine({});
      nodes[i].machine->set_process([this, i](sim::Machine& on) {
        HttpRouter router;
        router.add(HttpMethod::post, "/x", [this, i](HttpRequest) -> Task<HttpResponse> {
          calls += std::to_string(i);
          co_await sleep_for(nodes[i].delay);
          co_return nodes[i].response;
        });
        return std::make_unique<Serving>(on, std::move(router));
      });
      nodes[i].machine->start();
    }
    user.start();
  }

  void kill(size_t node) { nodes[node].machine->crash(sim::Crash::kill); }

  /// The answer, or the error's code and message.
  std::string call(bool repeatable, Duration patience = 0s) {
    if (!client) {
      std::vector<OpenedNode> opened(nodes.size());
      for (size_t i = 0; i < nodes.size(); ++i) {
        opened[i].config.address = nodes[i].machine->host();
        opened[i].config.http_port = 80;
      }
      client.emplace(network, std::move(opened), service);
    }
    std::string told;
    const auto calling = [&]() -> Task<void> {
      const auto answer =
          co_await client->call({.path = "/x", .repeatable = repeatable, .limit = 5s, .patience = patience});
      told = answer ? boost::json::serialize(*answer)
                    : fmt::format("{}: {}", to_string(answer.error().code), answer.error().message);
    };
    user.spawn(calling());
    EXPECT_TRUE(simulation.run_until([&] { return !told.empty(); }, 10min));
    return told;
  }

  std::array<FakeNode, 3> nodes;
  std::string calls;
  sim::Simulation simulation{1};
  sim::Machine& user = simulation.add_machine({});
  BreakingNetwork network{user};
  RouteService service{.absent = "absent", .stopped = "stopped"};
  std::optional<RouteClient> client;
};

TEST_F(RouteClientTest, AnyCallPassesNodesThatDidNothingAndStaysWithTheOneThatAnswered) {
  nodes[0].response = no_route;
  nodes[1].response = not_done;
  EXPECT_EQ(call(false), "{}");
  EXPECT_EQ(call(false), "{}");
  EXPECT_EQ(calls, "0122");
}

TEST_F(RouteClientTest, ADeadOrFrozenNodeIsNotGivenACallThatCannotBeRepeated) {
  kill(0);
  nodes[1].machine->freeze(20s);
  EXPECT_EQ(call(false), "{}");
  simulation.run_for(1min);
  EXPECT_EQ(calls, "2");
}

TEST_F(RouteClientTest, OnlyARepeatableCallGoesOnWhenTheOutcomeIsOpen) {
  nodes[0].delay = 10s;
  EXPECT_TRUE(call(false, 1min).starts_with("timeout"));
  nodes[0] = {.machine = nodes[0].machine, .response = perhaps_done};
  EXPECT_EQ(call(false, 1min), "unavailable: late");
  EXPECT_EQ(calls, "00");
  nodes[1].delay = 10s;
  EXPECT_EQ(call(true), "{}");
  EXPECT_EQ(calls, "00012");
}

TEST_F(RouteClientTest, ACallWhoseNodeBecomesUnreachableIsNotSentToAnother) {
  network.broken = 2;
  EXPECT_EQ(call(false), "closed: no route");
  EXPECT_EQ(calls, "");
}

TEST_F(RouteClientTest, ARefusalIsFinal) {
  service.tells_status = true;
  nodes[0].response = HttpResponse::text(401, "log in\n");
  EXPECT_EQ(call(true, 1min), "invalid_argument: the node answered 401: log in");
  nodes[0].response = HttpResponse::json(404, R"({"error":"no job"})");
  EXPECT_EQ(call(true, 1min), "invalid_argument: no job");
  nodes[0].response = HttpResponse::json(400, R"({"error":"no file","code":"not_found"})");
  EXPECT_EQ(call(true, 1min), "not_found: no file");
  EXPECT_EQ(calls, "000");
}

TEST_F(RouteClientTest, AServiceMayTakeTheFirstAnswer) {
  service.first_answer_counts = true;
  nodes[0].delay = 10s;
  nodes[1].response = not_done;
  EXPECT_EQ(call(true), "unavailable: no leader");
  EXPECT_EQ(calls, "01");
}

TEST_F(RouteClientTest, PatienceIsNotSpentOnAClusterThatIsStoppedOrLacksTheService) {
  const Instant began = simulation.now();
  for (FakeNode& node : nodes) node.response = no_route;
  kill(2);
  EXPECT_EQ(call(true, 1min), "unsupported: absent");
  kill(0);
  kill(1);
  EXPECT_EQ(call(true, 1min), "unavailable: stopped");
  EXPECT_LT(simulation.now() - began, 5s);
}

TEST_F(RouteClientTest, APatientCallOutlastsARestartOfTheCluster) {
  EXPECT_EQ(call(true), "{}");
  for (size_t node = 0; node < nodes.size(); ++node) kill(node);
  EXPECT_TRUE(call(true, 10s).starts_with("unavailable: the cluster does not answer: "));
  nodes[1].machine->start();
  nodes[1].response = HttpResponse::text(403, "an old secret");
  const auto renew = [&]() -> Task<void> {
    co_await sleep_for(5s);
    nodes[1].response = done;
  };
  user.spawn(renew());
  EXPECT_EQ(call(true, 10s), "{}");
}

}  // namespace route_client_test
}  // namespace asterism
