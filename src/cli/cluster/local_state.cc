// asterism reset and asterism state: empty a local cluster, save it, and return to what was saved.
#include <CLI/CLI.hpp>
#include <boost/json.hpp>
#include <csignal>

#include "cli/cluster/commands.h"
#include "cli/cluster/launch.h"
#include "cli/cluster/replacement.h"
#include "engine/base/contains.h"
#include "engine/cluster/member.h"
#include "engine/ports/loopback.h"
#include "engine/runtime/one_shot.h"
#include "engine/runtime/real/files.h"
#include "engine/runtime/real/line_socket.h"
#include "engine/runtime/task_group.h"
#include "front/command/ask_nodes.h"
#include "front/command/output.h"
#include "front/command/printable.h"

namespace asterism {
namespace {

constexpr Duration restart_all_limit = 60s, ask_supervisor_again_after = 5ms, end_of_node_limit = 20s;
constexpr size_t state_name_bytes_max = 64;

struct StateOptions {
  std::string data = default_data_folder, name;
  bool yes = false, json = false;
};

/// The first nodes, if every member that they know is on this machine's loopback and has its folder here.
Result<std::vector<NodeConfig>> local_machines(const std::string& data) {
  TRY(std::vector<NodeConfig> firsts, nodes_of_cluster(data));
  const std::vector<NodeConfig> nodes = with_further_nodes(firsts);
  const auto refuse = [](const std::string& name, const std::string& where) {
    return fail(ErrorCode::invalid_argument,
                "{} {}: this command is only for a cluster of asterism up whose members are all on this machine's "
                "loopback",
                name, where);
  };
  for (const NodeConfig& node : firsts) {
    if (file_exists(node.data_folder + "/replica")) return refuse(node.name, "belongs to asterism serve");
    for (const MemberConfig& seed : node.seeds) {
      if (!is_loopback(seed.address)) return refuse(seed.name, "is at " + seed.address);
      const std::string machine = seed.place.machine ? seed.name.substr(0, seed.name.rfind("-core")) : seed.name;
      const bool is_here = contains(nodes, seed.id, &NodeConfig::id) || file_exists(data + "/" + machine);
      if (!is_here) return refuse(seed.name, "has no folder in " + data);
    }
  }
  TRY(const std::vector<NodeAnswer> answers, ask_status(data));
  if (const boost::json::object* status = freshest(answers)) {
    for (const boost::json::value& member : array_member(*status, "nodes")) {
      const std::string name = text_member(member.as_object(), "name");
      if (!contains(nodes, name, &NodeConfig::name)) return refuse(name, "has no folder in " + data);
    }
  }
  return firsts;
}

/// Whether any node ran. All get the signal first, so that none hands its work to another.
Result<bool> end_all_nodes(const std::vector<NodeConfig>& firsts, int signal) {
  RealCore core;
  std::vector<std::unique_ptr<ProcessWatch>> watches;
  size_t ended = 0;
  for (const NodeConfig& node : with_further_nodes(firsts))
    if (const std::optional<ProcessName> process = running_process(node))
      if (auto watch = watch_process(core, *process, [&](ExitStatus) { ++ended; }))
        watches.push_back(std::move(*watch));
  for (const auto& watch : watches) {
    (void)send_signal(watch->process(), signal);
    (void)send_signal(watch->process(), SIGCONT);
  }
  if (core.run_until([&] { return ended == watches.size(); }, end_of_node_limit)) return !watches.empty();
  return fail(ErrorCode::timeout, "a node has not ended within {} s", end_of_node_limit / 1s);
}

/// By `asterism up`, if that runs, so that they end with it.
Task<Status> start_again(RealCore& core, NodeConfig first) {
  const std::string question = JsonLine().text("node", first.name).text("action", "start").str();
  while (true) {
    const Result<std::string> answer =
        co_await ask_line(core, first.data_folder + "/../up.sock", question, restart_all_limit);
    if (!answer && answer.error().code == ErrorCode::unavailable) break;
    if (!answer) co_return fail(answer.error());
    if (*answer == "{}") co_return Status();
    // The supervisor has not seen the node's end yet.
    if (!answer->contains(" is running")) co_return fail(ErrorCode::unavailable, "{}", *answer);
    co_await sleep_for(ask_supervisor_again_after);
  }
  OneShot<void> serves;
  auto sender = serves.sender();
  CO_TRY(const auto launch, NodeLaunch::start(core, first, {}, [&](Status status) { sender.send(std::move(status)); }));
  co_return co_await serves.receive();
}

/// At the same time, since founders wait for one another.
Status start_all_nodes(const std::vector<NodeConfig>& firsts) {
  RealCore core;
  Status outcome;
  const auto start = [&](const NodeConfig& first) -> Task<void> {
    if (Status started = co_await start_again(core, first); !started) outcome = std::move(started);
  };
  TaskGroup starting(core.executor());
  for (const NodeConfig& first : firsts) starting.spawn(start(first));
  if (core.run_until([&] { return starting.size() == 0 || !outcome; }, restart_all_limit)) return outcome;
  return fail(ErrorCode::timeout, "the nodes run, but do not serve yet: see asterism logs");
}

/// Ends the nodes by the signal, does the work, and starts all nodes if any ran.
Status while_stopped(const StateOptions& options, int signal, const std::function<Status()>& work) {
  TRY(const std::vector<NodeConfig> firsts, local_machines(options.data));
  const Result<FileLock> alone = FileLock::acquire(options.data + "/state.lock");
  if (!alone) return fail(alone.error().code, "another command resets, saves or loads {}", options.data);
  TRY_STATUS(check_none_runs_elsewhere(firsts));
  TRY(const bool ran, end_all_nodes(firsts, signal));
  const Status worked = work();
  if (ran && !file_exists(unfinished_path(options.data))) {
    const Status started = start_all_nodes(firsts);
    if (worked) return started;
  }
  return worked;
}

void print_state_event(const StateOptions& options, const char* event, const std::string& words) {
  JsonLine line;
  line.text("event", event);
  if (!options.name.empty()) line.text("name", options.name);
  print_line(options.json ? line.str() : words);
}

Status run_reset(const StateOptions& options) {
  TRY(const std::vector<NodeConfig> firsts, nodes_of_cluster(options.data));
  if (with_further_nodes(firsts).size() > Seeds::founders_max)
    return fail(ErrorCode::invalid_argument, "a cluster of more than {} nodes cannot be reset", Seeds::founders_max);
  if (!options.yes)
    return fail(ErrorCode::invalid_argument, "this deletes all data and users of {}: say --yes", options.data);
  TRY_STATUS(while_stopped(options, SIGKILL, [&] { return replace_data(options.data, ""); }));
  print_state_event(options, "reset", "The cluster is empty");
  return {};
}

Status run_state_save(const StateOptions& options) {
  if (file_exists(unfinished_path(options.data)))
    return fail(ErrorCode::invalid_argument, "the data of {} is not complete: run asterism up", options.data);
  TRY_STATUS(check_room_to_save(options.data));
  TRY_STATUS(while_stopped(options, SIGTERM, [&] { return save_state(options.data, options.name); }));
  print_state_event(options, "state_saved", "Saved the state " + options.name);
  return {};
}

Status run_state_load(const StateOptions& options) {
  TRY_STATUS(check_state(options.data, options.name));
  TRY_STATUS(check_room_to_load(options.data, options.name));
  TRY_STATUS(while_stopped(options, SIGKILL, [&] { return replace_data(options.data, options.name); }));
  print_state_event(options, "state_loaded", "The cluster has returned to the state " + options.name);
  return {};
}

Status run_state_list(const StateOptions& options) {
  TRY_STATUS(nodes_of_cluster(options.data));
  for (const std::string& name : list_folder(states_folder(options.data)).value_or(std::vector<std::string>()))
    if (!name.starts_with('.')) print_line(options.json ? JsonLine().text("name", name).str() : printable(name));
  return {};
}

std::string why_no_state_name(const std::string& name) {
  const auto is_allowed = [](unsigned char c) { return std::isalnum(c) || c == '-' || c == '_'; };
  const bool is_name = !name.empty() && name.size() <= state_name_bytes_max && std::ranges::all_of(name, is_allowed);
  return is_name ? "" : fmt::format("a name has 1 to {} of A-Z a-z 0-9 - _", state_name_bytes_max);
}

}  // namespace

void add_local_state(CLI::App& app, Chosen& chosen) {
  auto options = std::make_shared<StateOptions>();
  const auto add = [&](CLI::App& to, const char* name, const char* help, Status (*run)(const StateOptions&)) {
    CLI::App* command = to.add_subcommand(name, help);
    add_folder_option(*command, options->data);
    command->add_flag("--json", options->json, "Print lines of JSON");
    when_chosen(*command, chosen, [options, run] { return run(*options); });
    return command;
  };
  add(app, "reset", "Empty all services of a cluster on loopback; its nodes restart", run_reset)
      ->add_flag("--yes", options->yes, "Delete all data and users");
  CLI::App* state = app.add_subcommand("state", "Save the whole state of a cluster on loopback, and return to it");
  state->require_subcommand(1);
  state->footer("  asterism state save seeded\n  asterism state load seeded");
  for (CLI::App* command :
       {add(*state, "save", "Save all data under a name; the nodes restart", run_state_save),
        add(*state, "load", "Replace all data by a saved state; the nodes restart", run_state_load)})
    command->add_option("name", options->name, "The state, such as seeded")->required()->check(why_no_state_name);
  add(*state, "list", "List the saved states", run_state_list);
}

}  // namespace asterism
