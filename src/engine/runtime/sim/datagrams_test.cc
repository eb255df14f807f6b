#include "engine/runtime/datagrams.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "engine/runtime/sim/machine.h"
#include "engine/runtime/sim/sim_network.h"

namespace asterism::sim {
namespace {

/// One machine sends numbered datagrams to another.
struct DatagramPair {
  explicit DatagramPair(uint64_t seed = 1) : simulation(seed) {
    sender.start();
    socket = sender.datagrams().bind(sender.address(0)).value();
    start_receiver();
  }
  void start_receiver() {
    receiver.start();
    receiver.spawn(collect(receiver.datagrams().bind(receiver.address(53)).value()));
  }
  Task<void> collect(std::unique_ptr<DatagramSocket> bound) {
    while (true) {
      const Datagram datagram = (co_await receive(*bound)).value();
      EXPECT_EQ(datagram.from, socket->local_address());
      received.push_back(std::stoi(datagram.bytes));
    }
  }
  void send(int count) {
    for (int i = 0; i < count; ++i) EXPECT_TRUE(socket->send(receiver.address(53), fmt::format("{:04}", next++)));
    simulation.run_for(1s);
  }

  Simulation simulation;
  Machine& sender = simulation.add_machine({});
  Machine& receiver = simulation.add_machine({});
  std::unique_ptr<DatagramSocket> socket;
  std::vector<int> received;
  int next = 0;
};

TEST(SimDatagramsTest, AHealthyLinkOnlyReorders) {
  DatagramPair pair;
  pair.send(100);
  EXPECT_EQ(pair.received.size(), 100u);
  EXPECT_FALSE(std::ranges::is_sorted(pair.received));
}

TEST(SimDatagramsTest, TheSeedDecidesLossAndDuplication) {
  const auto with_seed = [](uint64_t seed) {
    DatagramPair pair(seed);
    pair.simulation.network().set_link(0, 1, {.loss = 0.2, .duplication = 0.2});
    pair.send(200);
    const size_t distinct = std::set(pair.received.begin(), pair.received.end()).size();
    EXPECT_LT(distinct, 190u);
    EXPECT_GT(pair.received.size(), distinct);
    EXPECT_EQ(pair.simulation.counted(Fault::datagram_lost), 200 - distinct);
    EXPECT_EQ(pair.simulation.counted(Fault::datagram_duplicated), pair.received.size() - distinct);
    return pair.received;
  };
  EXPECT_EQ(with_seed(1), with_seed(1));
  EXPECT_NE(with_seed(1), with_seed(2));
}

TEST(SimDatagramsTest, APartitionDropsAndAClogDelays) {
  DatagramPair pair;
  pair.simulation.network().block(0, 1);
  pair.send(1);
  pair.simulation.network().heal();
  pair.simulation.network().clog(0, 1, 1500ms);
  pair.send(1);
  EXPECT_TRUE(pair.received.empty());
  pair.simulation.run_for(1s);
  EXPECT_EQ(pair.received, std::vector{1});
}

TEST(SimDatagramsTest, AFrozenMachineBuffersUpToTheBound) {
  DatagramPair pair;
  pair.receiver.freeze(2s);
  pair.send(1000);
  EXPECT_TRUE(pair.received.empty());
  pair.simulation.run_for(2s);
  EXPECT_EQ(pair.received.size(), SimDatagrams::buffer_bytes / (4 + SimDatagrams::overhead_bytes));
}

TEST(SimDatagramsTest, ACrashLosesTheBufferAndFreesThePort) {
  DatagramPair pair;
  pair.send(1);
  pair.receiver.freeze(2s);
  pair.send(1);
  pair.receiver.crash(Crash::kill);
  pair.send(1);
  pair.start_receiver();
  pair.send(1);
  EXPECT_EQ(pair.received, (std::vector{0, 3}));
}

TEST(SimDatagramsTest, RejectsAUsedPortAndAnOversizedDatagram) {
  DatagramPair pair;
  const Address used = pair.receiver.address(53);
  EXPECT_EQ(pair.receiver.datagrams().bind(used).error().code, ErrorCode::already_exists);
  EXPECT_EQ(pair.socket->send(used, Bytes(datagram_bytes_max + 1, 'x')).error().code, ErrorCode::too_large);
}

}  // namespace
}  // namespace asterism::sim
