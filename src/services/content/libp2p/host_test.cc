#include "services/content/libp2p/host.h"

#include <gtest/gtest.h>

#include "engine/runtime/io.h"
#include "engine/runtime/sim/machine.h"

namespace asterism::content::host_test {

constexpr uint64_t memory_bytes = 2 << 20;
constexpr const char* deaf_protocol = "/deaf";

/// Besides identify and ping it has a protocol whose streams are never read.
struct TestHost final : HostOwner {
  explicit TestHost(sim::Machine& own)
      : machine(own),
        host({.executor = own.executor(),
              .random = own.random(),
              .network = own.network(),
              .memory = memory,
              .counters = counters,
              .owner = *this}) {
    machine.start();
    host.handle(deaf_protocol, [](RemotePeer&, MuxStream&) -> Task<Status> {
      co_await sleep_for(24h);
      co_return Status();
    });
    EXPECT_TRUE(host.listen(address(), address()));
  }
  ~TestHost() override { host.stop(); }

  Task<Result<PrivateKey>> identity() override { co_return PrivateKey(sha256(machine.host())); }
  bool is_sibling(const PeerId&) override { return false; }
  void on_connected(RemotePeer&) override {}
  void on_disconnected(RemotePeer&) override {}
  Address address() const { return machine.address(4001); }

  sim::Machine& machine;
  StreamMemory memory{memory_bytes};
  HostCounters counters;
  PeerHost host;
};

struct Hosts : testing::Test {
  TestHost& add() { return hosts.emplace_back(simulation.add_machine({})); }

  template <class T>
  T run(Task<T> task, TestHost& at) {
    struct Ignored final : Ready {
      void run() override {}
    } at_end;
    task.start(at.machine.executor(), at_end);
    const bool has_ended = task.done() || simulation.run_until([&] { return task.done(); }, 1h);
    ASSERT(has_ended);
    return task.take();
  }
  Result<std::shared_ptr<RemotePeer>> dial(TestHost& from) {
    return run(from.host.dial({.addresses = {Multiaddr::of(server.address())}}), from);
  }
  Result<std::unique_ptr<MuxStream>> open(std::vector<std::string> protocols) {
    return run(dial(client).value()->open(std::move(protocols)), client);
  }

  sim::Simulation simulation{1};
  std::deque<TestHost> hosts;
  TestHost &server = add(), &client = add();
};

TEST_F(Hosts, APingIsEchoedAfterARefusedProposal) {
  EXPECT_EQ(open({"/unknown"}).error().code, ErrorCode::unsupported);
  const std::unique_ptr<MuxStream> stream = open({"/unknown", "/ipfs/ping/1.0.0"}).value();
  ASSERT_TRUE(run(stream->send(pieces_of(sha256("ping"))), client));
  while (stream->unread().size() < 32) ASSERT_TRUE(run(stream->receive(), client));
  EXPECT_EQ(stream->unread(), sha256("ping"));
}

TEST_F(Hosts, APeerThatTakesNothingLosesItsConnection) {
  const std::unique_ptr<MuxStream> stream = open({deaf_protocol}).value();
  EXPECT_EQ(run(stream->send(pieces_of(Bytes(1 << 20, 'x'))), client).error().code, ErrorCode::closed);
  EXPECT_EQ(client.counters.slow_connections, 1);
  EXPECT_LT(server.counters.accepted_received_bytes, MuxStream::initial_window_bytes + 4096);
}

TEST_F(Hosts, UnreadBytesAreBounded) {
  std::vector<std::unique_ptr<MuxStream>> streams;
  while (streams.size() < 12) {
    streams.push_back(open({deaf_protocol}).value());
    EXPECT_TRUE(run(streams.back()->send(pieces_of(Bytes(200'000, 'x'))), client));
    simulation.run_for(10ms);
    EXPECT_LE(server.memory.unread_bytes, server.memory.unread_bytes_max);
  }
  EXPECT_EQ(std::ranges::count_if(streams, &MuxStream::is_broken), 7);
}

TEST_F(Hosts, StreamsAreBounded) {
  std::vector<std::unique_ptr<MuxStream>> streams;
  while (auto stream = open({deaf_protocol})) streams.push_back(std::move(*stream));
  EXPECT_EQ(streams.size(), Muxer::inbound_streams_max);
  EXPECT_EQ(server.host.peers().size(), 1);
}

TEST_F(Hosts, AtTheBoundOnlyAnIdlePeerIsReplaced) {
  for (size_t count = 0; count < PeerHost::connections_max; ++count) ASSERT_TRUE(dial(add()));
  EXPECT_FALSE(dial(client));
  simulation.run_for(1min);
  EXPECT_TRUE(dial(client));
  simulation.run_for(1s);
  EXPECT_EQ(server.host.peers().size(), PeerHost::connections_max);
}

TEST_F(Hosts, ASilentOrForeignClientIsDropped) {
  const auto talk = [&](Bytes bytes) -> Task<bool> {
    const auto stream = co_await connect(client.machine.network(), server.address());
    if (!bytes.empty() && !co_await write(**stream, std::move(bytes))) co_return false;
    const Result<Bytes> answer = co_await read(**stream, 100);
    co_return !answer || answer->empty();
  };
  EXPECT_TRUE(run(talk(""), client));
  EXPECT_TRUE(run(talk("GET / HTTP/1.1\r\n" + Bytes(100, 'x')), client));
  EXPECT_EQ(server.counters.handshakes_failed, 2);
}

TEST(RemotePeer, OnlyAddressesOfTheLanAreFollowed) {
  const auto at = [](const char* host) { return Multiaddr::of({host, 4001}); };
  const std::vector<Multiaddr> told{at("203.0.113.1"), at("127.0.0.1"), at("169.254.0.1"),
                                    at("example.org"), at("10.0.0.9"),  at("10.0.0.2")};
  sim::Simulation simulation(1);
  RemotePeer teller(simulation.add_machine({}).executor(), {});
  teller.remote = at("10.0.0.2");
  EXPECT_EQ(teller.follow({.addresses = told}).addresses, std::vector({at("10.0.0.2")}));
  teller.standing = Standing::chosen;
  EXPECT_EQ(teller.follow({.addresses = told}).addresses, std::vector({at("10.0.0.2"), at("10.0.0.9")}));
}

}  // namespace asterism::content::host_test
