#include "engine/cluster/liveness.h"

#include <gtest/gtest.h>

#include "engine/runtime/sim/machine.h"

namespace asterism {
namespace liveness_test {

constexpr uint16_t port = 7000;

/// One of two, which watch each other.
struct Node final : sim::Process {
  Node(sim::Machine& machine, NodeId self, NodeId other, const Address& other_address, int& suspicions)
      : rpc(options(self), machine.executor(), machine.network(), machine.random(), machine.log("rpc")),
        liveness(self, machine.executor(), rpc, machine.log("liveness")) {
    EXPECT_TRUE(rpc.listen(machine.address(port)));
    rpc.set_peer(other, other_address);
    liveness.on_change([&suspicions](NodeId, bool up) { suspicions += up ? 0 : 1; });
    liveness.watch(other);
  }
  static RpcOptions options(NodeId self) {
    RpcOptions made;
    made.self = self;
    return made;
  }

  Rpc rpc;
  Liveness liveness;
};

TEST(Liveness, APausedNodeSuspectsNobodyButStillNoticesSilence) {
  std::array<int, 2> suspicions{};
  sim::Simulation simulation(1);
  for (uint32_t i = 0; i < 2; ++i)
    simulation.add_machine({}).set_process([&, i](sim::Machine& machine) {
      const Address other = simulation.machine(1 - i).address(port);
      return std::make_unique<Node>(machine, NodeId{1 + i}, NodeId{2 - i}, other, suspicions[i]);
    });
  for (size_t i = 0; i < 2; ++i) simulation.machine(i).start();
  for (const Duration pause : {700ms, 900ms, 1500ms, 5000ms}) {
    simulation.run_for(20s);
    simulation.machine(0).freeze(pause);
  }
  simulation.run_for(20s);
  EXPECT_EQ(suspicions[0], 0);
  EXPECT_GE(suspicions[1], 2);
  simulation.machine(1).freeze(10s);
  simulation.run_for(2s);
  EXPECT_EQ(suspicions[0], 1);
}

}  // namespace liveness_test
}  // namespace asterism
