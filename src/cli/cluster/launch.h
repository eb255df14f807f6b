// Starting the process of one node and hearing from it when it serves.
#pragma once

#include <memory>

#include "engine/runtime/real/core.h"
#include "engine/runtime/real/process.h"
#include "front/config/node_config.h"

namespace asterism {

struct LaunchOptions {
  uint32_t core = 1;                // which of the machine's nodes; the first starts the others
  bool ends_with_this = false;      // the node ends when this process does
  std::string supervisor_socket{};  // where `asterism up` answers (supervisor.h)
  bool logs_here = false;           // to this process's standard error instead of node.log
};

class NodeLaunch {
 public:
  /// Starts `asterism node run`. `ready` is called once from the loop, with the error that the process reported or
  /// with `closed` where it ended without a word. `first` is the machine's first node. The child is not reaped: watch
  /// it.
  static Result<std::unique_ptr<NodeLaunch>> start(RealCore& core, const NodeConfig& first, const LaunchOptions& how,
                                                   std::function<void(Status)> ready);
  const ProcessName& process() const { return process_; }

 private:
  NodeLaunch() = default;
  ProcessName process_;
  std::unique_ptr<LineReader> reader_;
};

/// Waits for the machine's processes that were killed and still end, for example behind a sync: until then they keep
/// their ports and files. Runs the loop. Errors: timeout.
Status await_killed(RealCore& core, const NodeConfig& config);

/// Starts the process of a node in the background and waits until it serves. Errors: already_exists where it runs or a
/// port is in use; timeout where it runs and does not serve yet; what the process reported. Services that a running
/// `up` has turned off on all nodes are turned off in `config`. For root, systemd starts the package's node.
Result<ProcessName> launch_and_wait(NodeConfig& config);

/// After SIGTERM a node takes at most so long for Node::prepare_stop(), and about a second for the rest.
inline constexpr Duration prepare_stop_limit = 7s;

/// Ends the process of a node, where it runs: politely at first. It has ended, or was killed, afterwards.
Status stop_process(const NodeConfig& config);

/// Whether a node did not start because it is no member any more.
bool says_it_has_left(const Error& error);

/// The line that a node's process writes to descriptor `child_pipe` once it serves or knows that it never will.
std::string launch_report(const Status& status);

/// The error for a port in use: the address and what to try.
Error explain_port_in_use(const Error& error);
/// invalid_argument unless this machine has the address and other machines can reach it.
Status check_reachable_address(const std::string& address);
/// already_exists where one of the ports that the machine's nodes need cannot be listened on.
Status check_ports_free(RealCore& core, const NodeConfig& config);

/// Turns off the service or the added port (ServicePort::is_added) of this name.
void turn_off_named(NodeConfig& config, std::string_view name);

}  // namespace asterism
