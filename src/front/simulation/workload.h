// A service's workload in the simulator: clients on machines of their own, which speak its protocol under faults and
// check its promises.
#pragma once

#include "engine/cluster/feature_level.h"
#include "engine/runtime/sim/machine.h"
#include "engine/runtime/sim/simulation.h"

namespace asterism::simulation {

/// The first broken promise of a run.
class Verdict {
 public:
  /// Only the first counts.
  void fail(std::string what) {
    if (what_.empty()) what_ = std::move(what);
  }
  bool failed() const { return !what_.empty(); }
  const std::string& what() const { return what_; }

 private:
  std::string what_;
};

/// A simulated cluster as its clients see it. Nodes and clients count from 0.
class ClientView {
 public:
  virtual sim::Simulation& simulation() = 0;
  virtual size_t clients() const = 0;
  virtual sim::Machine& client_machine(size_t client) = 0;
  /// A member, which may be down.
  virtual size_t some_node(Random& random) const = 0;
  virtual Address address(size_t node, std::string_view port) const = 0;
  /// Whether it has three datacenters, of which one may be lost.
  virtual bool has_datacenters() const = 0;
  /// What the first nodes support until they are upgraded.
  virtual FeatureLevel founders_level() const = 0;
  /// Sent so far, by nodes and clients.
  virtual uint64_t bytes_between_datacenters() = 0;

 protected:
  ~ClientView() = default;
};

/// A client and a node in the same datacenter.
struct Site {
  /// Much less than the way to another datacenter.
  static constexpr Duration local_read_limit = std::chrono::milliseconds(20);

  std::string datacenter;
  size_t client = 0, node = 0;
};

/// A run calls set_up(), start(), stop(), change_late(), restarts all nodes, and calls final_check(). Faults happen
/// between start() and stop(). The tasks run on the first client.
class Workload {
 public:
  virtual ~Workload() = default;
  /// For the story of the run.
  virtual std::string describe() const = 0;
  virtual Task<void> set_up() { co_return; }
  /// Adds the clients.
  virtual void start() = 0;
  /// Makes a change that nodes may not know yet when they restart.
  virtual Task<void> change_late() { co_return; }
  /// Compares the cluster's content with all that was acknowledged.
  virtual Task<void> final_check() = 0;
  /// After final_check(), on the site's client: reads what needs no quorum. Errors: the read failed, or was served from
  /// another datacenter; it is then repeated for a while.
  virtual Task<Status> read_locally(Site) { co_return Status(); }

  /// Clients end what they have begun.
  void stop() { stopping_ = true; }
  bool ended() const { return working_ == 0; }
  uint64_t operations() const { return operations_; }

 protected:
  /// `stream`: of the simulation's randomness, for this load alone.
  Workload(ClientView& cluster, Verdict& verdict, uint64_t stream)
      : cluster_(cluster), verdict_(verdict), random_(cluster.simulation().stream(stream)) {}

  /// The task ends soon after goes_on() says no.
  void add_client(size_t number, Task<void> task) {
    ++working_;
    cluster_.client_machine(number % cluster_.clients()).spawn([](Workload& load, Task<void> client) -> Task<void> {
      co_await std::move(client);
      --load.working_;
    }(*this, std::move(task)));
  }
  bool goes_on() const { return !stopping_ && !verdict_.failed(); }

  ClientView& cluster_;
  Verdict& verdict_;
  sim::SeededRandom random_;
  uint64_t operations_ = 0;

 private:
  bool stopping_ = false;
  size_t working_ = 0;
};

/// For ServiceDescriptor::make_workload.
template <class Kind>
std::unique_ptr<Workload> make_workload(ClientView& cluster, Verdict& verdict, Random& plan) {
  return std::make_unique<Kind>(cluster, verdict, plan);
}

}  // namespace asterism::simulation
