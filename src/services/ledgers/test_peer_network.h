// For tests: nodes on simulated machines that know one another by their chain's protocol only.
#pragma once

#include <gtest/gtest.h>

#include "engine/runtime/sim/machine.h"
#include "engine/runtime/sim/sim_network.h"
#include "engine/runtime/task_group.h"

namespace asterism::ledgers {

/// `Node` is a PeerNode.
template <typename Node>
class TestPeerNetwork {
 public:
  TestPeerNetwork(uint64_t seed, size_t count) : simulation(seed), count_(count) {
    for (size_t i = 0; i < count; ++i) {
      simulation.add_machine({}).set_process(
          [this, i](sim::Machine& m) { return std::make_unique<Machine>(m, [this, i] { return others(i); }); });
    }
    for (size_t i = 0; i < count; ++i) start(i);
  }

  void start(size_t i) {
    simulation.machine(i).start();
    EXPECT_TRUE(simulation.run_until([&] { return machine(i).is_ready; }, 60s));
  }
  Node& node(size_t i) { return machine(i).node; }
  auto& chain(size_t i) { return node(i).chain(); }

  /// Whether nodes from `from` to before `to` have the same chain.
  bool agree(size_t from, size_t to) {
    for (size_t i = from + 1; i < to; ++i)
      if (chain(i).tip().id != chain(from).tip().id) return false;
    return true;
  }
  /// Runs until they have.
  bool settle(size_t from, size_t to) {
    return simulation.run_until([&] { return agree(from, to); }, 300s);
  }
  bool settle() { return settle(0, count_); }

  sim::Simulation simulation;

 private:
  static constexpr uint16_t port = 30303;

  struct Machine final : sim::Process {
    Node node;
    TaskGroup tasks;
    bool is_ready = false;

    Machine(sim::Machine& m, std::function<std::vector<asterism::Address>()> neighbours)
        : node(typename Node::Parts{.executor = m.executor(),
                                    .clock = m.clock(),
                                    .random = m.random(),
                                    .disk = m.disk(),
                                    .network = m.network(),
                                    .log = m.log("node"),
                                    .neighbours = std::move(neighbours),
                                    .background_compaction = false}),
          tasks(m.executor()) {
      EXPECT_TRUE(node.listen(m.address(port)));
      tasks.spawn([](Machine& self) -> Task<void> {
        const Status opened = co_await self.node.open();
        EXPECT_TRUE(opened) << opened.error().to_string();
        self.is_ready = true;
      }(*this));
    }
  };

  Machine& machine(size_t i) { return static_cast<Machine&>(*simulation.machine(i).process()); }
  std::vector<asterism::Address> others(size_t self) {
    std::vector<asterism::Address> addresses;
    for (size_t i = 0; i < count_; ++i)
      if (i != self) addresses.push_back(simulation.machine(i).address(port));
    return addresses;
  }

  size_t count_;
};

}  // namespace asterism::ledgers
