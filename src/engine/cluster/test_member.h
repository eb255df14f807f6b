// A Member as the process of a simulated machine, for tests.
#pragma once

#include <gtest/gtest.h>

#include "engine/cluster/member_setup.h"
#include "engine/runtime/sim/machine.h"

namespace asterism {

/// The machines that found one cluster. The first one is node 1.
struct TestMachines {
  size_t first = 0;
  size_t count = 0;  // 0: all of the simulation
};

/// A derived class calls boot() in its constructor and halt() in its destructor.
class TestMember : public sim::Process, public Member {
 public:
  static constexpr uint16_t rpc_port = 7000;

  explicit TestMember(sim::Machine& on, TestMachines founders = {}, MemberSetup chosen = {})
      : Member({on.executor(), on.random(), on.network(), on.disk()}, simulated(on, founders, chosen)),
        machine(on),
        founders_(founders),
        booting_(on.executor()) {}

  NodeInfo info(size_t index) const {
    const NodeId node{static_cast<uint32_t>(index + 1)};
    const std::string address = machine.simulation().machine(founders_.first + index).host();
    return {node, fmt::format("n{}", node), address, rpc_port, endpoints, {"dc1", "rack1"}, {}, {}};
  }
  Seeds seeds() const {
    const size_t count = founders_.count != 0 ? founders_.count : machine.simulation().machine_count();
    Seeds all{.nodes = {}, .founders = id.value <= count};
    for (size_t i = 0; i < count; ++i) all.nodes.push_back(info(i));
    if (!all.founders) all.nodes.push_back(info(id.value - 1));
    return all;
  }

  sim::Machine& machine;
  const NodeId id = options.self;
  std::map<std::string, uint16_t> endpoints;
  bool ready = false;  // the task of boot() has succeeded

 protected:
  /// An error fails the test.
  void boot(Task<Status> task) {
    booting_.spawn([](Task<Status> inner, bool& done) -> Task<void> {
      const Status started = co_await std::move(inner);
      EXPECT_TRUE(started) << started.error().to_string();
      done = started.has_value();
    }(std::move(task), ready));
  }
  /// Starts, joins, and waits for the highest feature level.
  Task<Status> start_and_join() {
    CO_TRY_STATUS(start(seeds()));
    CO_TRY_STATUS(co_await join());
    while (cluster.level() < options.supported_level) co_await news.wait();
    co_return Status{};
  }
  void halt() {
    booting_.cancel();
    Member::stop();
  }

 private:
  static MemberSetup simulated(sim::Machine& on, TestMachines founders, MemberSetup chosen) {
    chosen.self = NodeId{static_cast<uint32_t>(on.index() - founders.first + 1)};
    chosen.state.background_compaction = false;
    chosen.log = on.log("");
    return chosen;
  }

  const TestMachines founders_;
  TaskGroup booting_;
};

}  // namespace asterism
