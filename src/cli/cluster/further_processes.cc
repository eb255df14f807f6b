#include "cli/cluster/further_processes.h"

#include <algorithm>
#include <csignal>

#include "engine/runtime/real/files.h"
#include "engine/runtime/timeout.h"
#include "front/command/cluster_folder.h"
#include "front/config/further_nodes.h"
#include "node/machine_changes.h"

namespace asterism {

constexpr Duration look_at_ends_every = 2ms, look_at_new_cores_every = 500ms, new_cores_decide_limit = 20s;

FurtherProcesses::FurtherProcesses(RealCore& core, NodeConfig first, LaunchOptions how, Log log,
                                   std::function<void()> changed)
    : core_(core), first_(std::move(first)), how_(std::move(how)), log_(std::move(log)), changed_(std::move(changed)) {
  how_.ends_with_this = true;
}

static std::string describe_exit(ExitStatus status) {
  return status.signal ? fmt::format("ended by signal {}", *status.signal)
                       : fmt::format("ended with exit code {}", status.code.value_or(0));
}

Status FurtherProcesses::start() {
  const std::vector<NodeConfig> nodes = further_nodes_of(first_);
  while (processes_.size() < nodes.size() && !stopping_) {
    const NodeConfig& config = nodes[processes_.size()];
    TRY_STATUS(make_folders(config.data_folder));
    const bool is_added = std::ranges::count(first_.seeds, config.id, &MemberConfig::id) == 0;
    how_.core = static_cast<uint32_t>(processes_.size() + 2);
    Process& process = processes_.emplace_back(config, is_added);
    const auto reported = [this, &process](const Status& report) { take_report(process, report); };
    const auto ended = [this, &process](ExitStatus status) {
      process.watch.reset();
      // The report of a node that did not start is still in its pipe, and says why.
      if (process.serves) take_end(process, describe_exit(status));
    };
    TRY(process.launch, NodeLaunch::start(core_, first_, how_, reported));
    TRY(process.watch, watch_process(core_, process.launch->process(), ended));
  }
  return {};
}

void FurtherProcesses::take_report(Process& process, const Status& report) {
  if (process.is_dropped) return;
  // Its join was cancelled, which add_missing() sees too.
  if (!report && process.is_added && says_it_has_left(report.error())) return;
  if (!report) return note_failure(report.error());
  process.serves = true;
  if (!process.watch) return take_end(process, "ended");
  changed_();
}

void FurtherProcesses::take_end(Process& process, const std::string& how) {
  if (!process.is_dropped) note_failure({ErrorCode::closed, fmt::format("{} {}", process.config.name, how)});
}

void FurtherProcesses::note_failure(Error error) {
  if (stopping_ || failure_) return;
  failure_ = std::move(error);
  changed_();
}

bool FurtherProcesses::all_serve() const {
  return std::ranges::all_of(processes_, [](const Process& process) { return process.serves || process.is_dropped; });
}

void FurtherProcesses::signal_all(int signal) {
  for (const Process& process : processes_)
    if (process.watch) (void)send_signal(process.watch->process(), signal);
}

void FurtherProcesses::reload_certificates() {
  // The signal would end a process that has just begun.
  for (const Process& process : processes_)
    if (process.watch && process.serves) (void)send_signal(process.watch->process(), SIGHUP);
}

void FurtherProcesses::begin_stop() {
  stopping_ = true;
  signal_all(SIGTERM);
  // A stopped process notices SIGTERM only once it goes on.
  signal_all(SIGCONT);
}

Task<void> FurtherProcesses::await_ends(Instant deadline) {
  while (std::ranges::any_of(processes_, [](const Process& process) { return process.watch != nullptr; })) {
    if (core_.clock().now() >= deadline) signal_all(SIGKILL);
    co_await sleep_for(look_at_ends_every);
  }
}

bool FurtherProcesses::drop_added(const std::set<NodeId>& removed) {
  for (Process& process : processes_) {
    if (!process.is_added || process.is_dropped || !removed.contains(process.config.id)) continue;
    process.is_dropped = true;
    if (process.watch) (void)send_signal(process.watch->process(), SIGKILL);
    const std::string aside = fmt::format("{}.left-{}", process.config.data_folder, process.config.id);
    if (const Status moved = rename_path(process.config.data_folder, aside); !moved) note_failure(moved.error());
    log_.warning("the join of {} was cancelled, and {} can be deleted. Lower cores, or the next start tries again",
                 process.config.name, aside);
  }
  return std::ranges::any_of(processes_, &Process::is_dropped);
}

/// The metadata has the ids first. A process that ends before it has written them down finds them there again.
Task<Status> FurtherProcesses::have_missing_join(Node& first) {
  if (processes_.size() + 1 >= first_.cores) co_return Status();
  CO_TRY(const std::vector<NodeConfig> nodes, co_await add_cores(first, core_.clock().now() + new_cores_decide_limit));
  for (size_t i = processes_.size(); i < nodes.size(); ++i) CO_TRY_STATUS(write_further_id(nodes[i]));
  if (const Status started = start(); !started) note_failure(started.error());
  co_return Status();
}

Task<void> FurtherProcesses::add_missing(Node& first) {
  const ClusterState& cluster = first.cluster();
  const auto is_member = [&](const Process& process) { return cluster.nodes().contains(process.config.id); };
  for (std::string told; !cluster.removed(first_.id); co_await sleep_for(look_at_new_cores_every)) {
    if (drop_added(cluster.removed_nodes())) co_return changed_();
    const Status joining = co_await have_missing_join(first);
    if (joining && std::ranges::all_of(processes_, is_member)) co_return;
    if (!joining && std::exchange(told, joining.error().message) != joining.error().message)
      log_.warning("runs on {} of {} cores for now: {}", processes_.size() + 1, first_.cores, told);
  }
}

}  // namespace asterism
