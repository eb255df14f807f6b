// Subscribers on a simulated network, of which one does not read.
#include "services/ledgers/bitcoin/publisher.h"

#include <gtest/gtest.h>

#include "engine/runtime/io.h"
#include "engine/runtime/sim/machine.h"
#include "services/ledgers/bitcoin/test_wallet.h"
#include "services/ledgers/bitcoin/zmtp.h"

namespace asterism::bitcoin {
namespace publisher_test {

constexpr uint16_t port = 28332;

struct Served final : sim::Process {
  BitcoinNode node;
  Publisher publisher;

  explicit Served(sim::Machine& m)
      : node({.executor = m.executor(),
              .clock = m.clock(),
              .random = m.random(),
              .disk = m.disk(),
              .network = m.network(),
              .log = m.log("bitcoin"),
              .neighbours = [] { return std::vector<Address>(); },
              .background_compaction = false}),
        publisher(node, m.executor(), m.network(), m.log("zmq")) {
    EXPECT_TRUE(publisher.listen(m.address(port)));
  }
};

struct Client {
  std::unique_ptr<Stream> stream;
  Bytes received;
  bool reads = true, closed = false;

  Task<void> run(Network& network, Address address) {
    auto connected = co_await connect(network, address);
    if (!connected) co_return;
    stream = std::move(*connected);
    const Bytes ready("\4\x19\5READY\x0bSocket-Type\0\0\0\3SUB", 27);
    const Bytes all("\0\1\1", 3);
    (void)co_await write(*stream, zmtp::greeting() + ready + all);
    while (reads) {
      const auto bytes = co_await read(*stream, 1 << 20);
      if (!bytes || bytes->empty()) break;
      received += *bytes;
    }
    closed = reads;
  }
  size_t count(std::string_view text) const {
    size_t found = 0;
    for (size_t at = received.find(text); at != Bytes::npos; at = received.find(text, at + 1)) ++found;
    return found;
  }
};

TEST(Publisher, WhoDoesNotReadHoldsUpNobody) {
  constexpr size_t blocks = 3'000;  // more notifications than may wait
  sim::Simulation simulation(1);
  sim::Machine& server = simulation.add_machine({});
  sim::Machine& elsewhere = simulation.add_machine({});
  server.set_process([](sim::Machine& m) { return std::make_unique<Served>(m); });
  server.start();
  elsewhere.start();
  Client reader, sleeper;
  sleeper.reads = false;
  elsewhere.spawn(reader.run(elsewhere.network(), server.address(port)));
  elsewhere.spawn(sleeper.run(elsewhere.network(), server.address(port)));
  auto& served = static_cast<Served&>(*server.process());
  ASSERT_TRUE(simulation.run_until([&] { return served.node.is_open(); }, 60s));
  simulation.run_for(1s);
  const Owner ada{1};
  for (size_t i = 0; i < blocks; ++i) {
    mine(served.node.chain(), ada, 1);
    simulation.run_for(1ms);
  }
  simulation.run_for(1s);
  EXPECT_EQ(reader.count("hashblock"), blocks);
  EXPECT_EQ(reader.count("sequence"), blocks);
  EXPECT_FALSE(reader.closed);
}

TEST(Publisher, ClosesWhoSaysNothing) {
  sim::Simulation simulation(1);
  sim::Machine& server = simulation.add_machine({});
  server.set_process([](sim::Machine& m) { return std::make_unique<Served>(m); });
  server.start();
  bool closed = false;
  server.spawn([](Network& network, Address address, bool& ended) -> Task<void> {
    auto stream = co_await connect(network, address);
    while (stream) {
      const auto bytes = co_await read(**stream, 100);
      if (!bytes || bytes->empty()) break;
    }
    ended = true;
  }(server.network(), server.address(port), closed));
  simulation.run_for(20s);
  EXPECT_FALSE(closed);
  EXPECT_TRUE(simulation.run_until([&] { return closed; }, 20s));
}

}  // namespace publisher_test
}  // namespace asterism::bitcoin
