// The processes of a machine's further nodes, as children of its first node's process.
#pragma once

#include <list>
#include <set>

#include "cli/cluster/launch.h"
#include "engine/base/log.h"
#include "engine/runtime/task.h"

namespace asterism {

class Node;

/// A child is killed by the kernel when this process ends. One that ends by itself is a failure of the machine.
class FurtherProcesses {
 public:
  /// `changed` is called from the loop whenever all_serve() or failure() may have changed. `core` must outlive it.
  FurtherProcesses(RealCore& core, NodeConfig first, LaunchOptions how, Log log, std::function<void()> changed);

  /// Starts the nodes that have an id and no process yet. Errors: io.
  Status start();
  bool all_serve() const;
  const std::optional<Error>& failure() const { return failure_; }
  void reload_certificates();
  /// Tells all to stop. Their ends are no failure afterwards.
  void begin_stop();
  /// Returns when all have ended, and kills those that run at the deadline.
  Task<void> await_ends(Instant deadline);

  /// Runs beside the first node. Has nodes join until the machine has `cores` of them, and returns when they are
  /// members. If that change is cancelled, it ends their processes and sets their folders aside.
  Task<void> add_missing(Node& first);

 private:
  struct Process {
    NodeConfig config;
    bool is_added = false;  // after the machine came
    bool serves = false;
    bool is_dropped = false;
    std::unique_ptr<NodeLaunch> launch{};
    std::unique_ptr<ProcessWatch> watch{};  // there while the process lives
  };

  void take_report(Process& process, const Status& report);
  void take_end(Process& process, const std::string& how);
  void note_failure(Error error);
  void signal_all(int signal);
  Task<Status> have_missing_join(Node& first);
  /// Returns whether there were any.
  bool drop_added(const std::set<NodeId>& removed);

  RealCore& core_;
  const NodeConfig first_;
  LaunchOptions how_;
  Log log_;
  std::function<void()> changed_;
  std::list<Process> processes_;  // by their cores
  std::optional<Error> failure_;
  bool stopping_ = false;
};

}  // namespace asterism
