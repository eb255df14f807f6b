// The node's own processes, through which Erlang nodes and commands reach applications on any node.
#pragma once

#include "engine/runtime/task_group.h"
#include "services/applications/process/processes.h"

namespace asterism::applications {

/// Applications serve {'$call', {Pid, Tag}, Function, Arguments} with the reply {ok, Value} or {error, Text}, and
/// {'$spawn', Pid, Function, Arguments} with a process that is linked to Pid, and the message {'$spawned', Process}.
/// An error that the function has not raised is {error, Text, not_found} or {error, Text, unavailable}.
class Servers {
 public:
  static constexpr size_t processes_max = 10'000, lookups_max = 256;
  /// The pid that has a name somewhere in the cluster. Errors: not_found, and any other.
  using LookUp = std::function<Task<Result<Term>>(std::string name)>;

  /// Registers `net_kernel`, which answers pings. `processes` must outlive it, and take no turn after it has ended.
  Servers(Executor& executor, Processes& processes, LookUp look_up);

  /// For Processes::Surroundings. A stand-in forwards messages to the process of that name and exits when that does.
  Process* stand_in(std::string_view name, bool create);
  /// For Processes::Surroundings: serves rpc, erpc and spawn with the functions that applications export.
  void spawn(const Signal& request, const Processes::From& account);
  /// Calls an exported function. Errors: invalid_argument (it raised an error), not_found (no process has the name, and
  /// nothing was done), overloaded; closed and timeout, after which it may have taken effect.
  Task<Result<Term>> call(std::string name, std::string function, Term arguments, Instant deadline);

 private:
  class NameStandIn;
  Process* start(std::unique_ptr<Process> process);
  Task<void> resolve(std::string name, uint64_t number);

  Processes& processes_;
  const LookUp look_up_;
  std::map<std::string, uint64_t, std::less<>> stand_ins_;
  TaskGroup lookups_;
};

}  // namespace asterism::applications
