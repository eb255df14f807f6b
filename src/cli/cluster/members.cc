#include "cli/cluster/members.h"

#include <CLI/CLI.hpp>
#include <boost/json.hpp>

#include "cli/cluster/cores_option.h"
#include "cli/cluster/launch.h"
#include "cli/cluster/own_authority.h"
#include "cli/cluster/packaged_service.h"
#include "engine/cluster/stretch.h"
#include "engine/ports/loopback.h"
#include "engine/runtime/real/files.h"
#include "front/command/ask_nodes.h"
#include "front/command/command.h"
#include "front/command/look_until.h"
#include "front/command/output.h"
#include "front/command/progress_bar.h"
#include "front/config/further_nodes.h"

namespace asterism {
namespace {

constexpr int silent_looks_most = 300;  // without any node that answers
constexpr Duration any_time = std::chrono::hours(24 * 365);
constexpr Duration catch_up_limit = 60s;

struct MemberCommandOptions {
  std::string data = default_data_folder;
  std::string name;
  std::vector<std::string> also_dead;  // removed after it
  std::string datacenter, rack;
  std::optional<uint32_t> cores;
  bool json = false, cancel = false, lose_data = false, witness = false;
};

/// The state of the change that a command waits for.
struct Watched {
  std::string name;
  uint64_t shards = 0;
  bool cancelled = false;
  bool member = false;  // once it is over
};

uint64_t count_at(const boost::json::object& object, std::string_view path) {
  return static_cast<uint64_t>(std::max<int64_t>(0, integer_member(object, path)));
}

bool has_change_about(const boost::json::object& status, const std::string& name) {
  return status.contains("change") && is_about(object_member(status, "change"), name);
}

/// The machines that a change is about.
std::vector<std::string> machines_in(const boost::json::object& change) {
  const std::vector<std::string> names = texts_member(change, "machines");
  return names.empty() ? std::vector{text_member(change, "node")} : names;
}

void show(ProgressBar& bar, const boost::json::object& change) {
  const uint64_t total = std::max<uint64_t>(count_at(change, "shards"), 1);
  const uint64_t moving = std::min(total, count_at(change, "moving"));
  bar.show(static_cast<double>(total - moving) / static_cast<double>(total), describe_change(change));
}

/// Whether that change of that node is under way. `what`: add, replace, decommission or remove.
bool shows_change(const boost::json::object& status, std::string_view what, const std::string& node) {
  return text_member(status, "change.what") == what && has_change_about(status, node) &&
         !flag_member(status, "change.cancelled");
}

/// Takes the answer to a request for a change. A node can die after it has begun the change, and the next node that is
/// asked then refuses it as a second one.
Status unless_begun(Status answer, const std::string& data, std::string_view what, const std::string& node) {
  if (answer) return {};
  const auto status = status_of_cluster(data);
  return status && shows_change(*status, what, node) ? Status() : answer;
}

/// Prints why a command waits on standard error, once that has stayed the same for some looks.
class LastingReason {
 public:
  void note(const std::string& reason) {
    constexpr int looks_before_printing = 30;
    looks_ = std::exchange(reason_, reason) == reason ? looks_ + 1 : 0;
    if (looks_ == looks_before_printing && !reason.empty()) print_error("waiting: " + reason);
  }

 private:
  std::string reason_;
  int looks_ = 0;
};

bool has_member_down(const std::string& data) {
  const boost::json::object status = status_of_cluster(data).value_or(boost::json::object());
  const auto is_down = [](const boost::json::object& node) { return !flag_member(node, "up"); };
  return std::ranges::any_of(objects_in(status, "nodes"), is_down);
}

bool has_side_out(const std::string& data) {
  return text_member(status_of_cluster(data).value_or(boost::json::object()), "datacenters.stretch") == "out";
}

/// Until the metadata has its voters and every service its replicas, which follow the end of a change. What another
/// node that is down lacks, or a side that is out, may never come.
Status wait_for_replicas(const MemberCommandOptions& options) {
  ProgressBar bar(!options.json);
  LastingReason reason;
  const RealCore core;
  const Instant began = core.clock().now();
  constexpr Duration standstill = 8s;
  Instant progressed = began;
  uint64_t most = 0, least = UINT64_MAX;
  int silent = 0;
  const auto outcome = look_until(any_time, [&]() -> std::optional<Status> {
    const auto problems = ask_problems(ask_status(options.data).value_or(std::vector<NodeAnswer>()));
    silent = problems ? 0 : silent + 1;
    if (silent > silent_looks_most)
      return fail(ErrorCode::unavailable, "no node answers any more; replicas are made when the cluster runs");
    if (!problems) return std::nullopt;
    uint64_t missing = 0;
    std::string words;
    for (const boost::json::object& warning : objects_in(*problems, "warnings")) {
      if (count_at(warning, "missing") == 0) continue;
      missing += count_at(warning, "missing");
      words += (words.empty() ? "" : "; ") + text_member(warning, "what");
    }
    if (missing == 0) return Status();
    if (missing < std::exchange(least, std::min(least, missing))) progressed = core.clock().now();
    const bool stands_still = core.clock().now() > progressed + standstill;
    if (stands_still && has_member_down(options.data)) {
      print_error("another node is down, so this stays for now: " + words);
      return Status();
    }
    if (stands_still && has_side_out(options.data)) {
      print_error("a datacenter is out, so this stays for now: " + words);
      return Status();
    }
    reason.note(words);
    most = std::max(most, missing);
    if (missing < most)
      words += fmt::format(", about {} s left", (core.clock().now() - began) / (most - missing) * missing / 1s + 1);
    bar.show(1 - static_cast<double>(missing) / static_cast<double>(most), words);
    return std::nullopt;
  });
  return outcome.value_or(fail(ErrorCode::timeout, "replicas are still missing"));
}

/// Until the change of that node is over, however long that takes.
Status wait_for(const MemberCommandOptions& options, Watched& watched) {
  ProgressBar bar(!options.json);
  LastingReason reason;
  int silent = 0;
  const auto outcome = look_until(any_time, [&]() -> std::optional<Status> {
    const auto answers = ask_status(options.data);
    const boost::json::object* fresh = answers ? freshest(*answers) : nullptr;
    const auto says_it_left = [&](const NodeAnswer& answer) {
      return answer.config.name == watched.name && answer.status && text_member(*answer.status, "state") == "left";
    };
    // On its own machine, the node that leaves may be the only one to ask.
    if (!fresh && answers && std::ranges::any_of(*answers, says_it_left)) {
      watched.member = false;
      return Status();
    }
    silent = fresh ? 0 : silent + 1;
    if (silent > silent_looks_most)
      return fail(ErrorCode::unavailable, "no node answers any more; the change goes on when the cluster does");
    if (!fresh) return std::nullopt;
    const auto change = change_under_way(*answers);
    if (!change || !is_about(*change, watched.name)) {
      watched.member = is_member(*fresh, watched.name);
      return Status();
    }
    watched.shards = std::max(watched.shards, count_at(*change, "shards"));
    watched.cancelled |= flag_member(*change, "cancelled");
    show(bar, *change);
    reason.note(text_member(*change, "waits_for"));
    return std::nullopt;
  });
  return outcome.value_or(fail(ErrorCode::timeout, "the change has not ended"));
}

/// A new node opens its port for clients when it has itself applied the end of its change, which others may do first.
Status wait_until_it_serves(const NodeConfig& config) {
  const auto outcome = look_until(catch_up_limit, [&]() -> std::optional<Status> {
    const auto status = ask_node(config, {.target = "/status", .limit = 1s});
    if (status && is_member(*status, config.name)) return Status();
    return std::nullopt;
  });
  return outcome.value_or(
      fail(ErrorCode::timeout, "{} is a member but does not serve yet: see {}", config.name, log_path(config)));
}

/// Takes a node that is no member any more out of the folder, and ends its process.
Status put_away(const NodeConfig& config) {
  if (is_remote(config)) return {};
  // First the settings, so that `up` does not take its end for a failure.
  // They may be gone: lost with the machine, or retired by another command that waited for the same change.
  if (Status retired = retire_node(config); !retired && retired.error().code != ErrorCode::not_found) return retired;
  return stop_process(config);
}

/// A node that has left answers the requests that it took on, and then closes its connections.
void wait_for_last_clients(const NodeConfig& config) {
  (void)look_until(15s, [&]() -> std::optional<Status> {
    const auto status = ask_node(config, {.target = "/status", .limit = 1s});
    return status && count_at(*status, "load.connections") > 0 ? std::nullopt : std::optional(Status());
  });
}

/// The named node, from the folder or else from the cluster's list of members.
Result<NodeConfig> find_member_config(const MemberCommandOptions& options) {
  if (!is_server_chosen())
    if (auto local = find_node(options.data, options.name)) return local;
  TRY(auto answers, ask_status(options.data));
  add_other_members(answers);
  for (NodeAnswer& answer : answers) {
    if (answer.config.name != options.name) continue;
    if (!answer.config.is_further()) return std::move(answer.config);
    return fail(ErrorCode::invalid_argument, "{} is one core of a machine: name the machine", options.name);
  }
  const auto is_here = [](const NodeAnswer& answer) { return file_exists(answer.config.data_folder); };
  if (is_server_chosen() || !std::ranges::all_of(answers, is_here))
    return fail(ErrorCode::not_found, "the cluster has no node {}", options.name);
  return find_node(options.data, options.name);
}

/// The change that is under way no longer waits for these dead nodes.
Status give_up(const MemberCommandOptions& options, const std::vector<std::string>& names) {
  for (const std::string& name : names)
    TRY_STATUS(post_to_cluster(options.data, "/members/give_up", {{"name", name}, {"lose_data", options.lose_data}}));
  return {};
}

/// Lets another change that is under way end without the dead node: it might wait for it for ever.
Status end_other_change(const MemberCommandOptions& options) {
  TRY(const boost::json::object status, status_of_cluster(options.data));
  Watched other{text_member(status, "change.node")};
  if (other.name.empty()) return {};
  const bool is_own = text_member(status, "change.replaces") == options.name ||
                      (other.name == options.name && text_member(status, "change.what") == "remove");
  if (is_own && !options.lose_data) return {};
  TRY_STATUS(give_up(options, {options.name}));
  TRY_STATUS(give_up(options, options.also_dead));
  return is_own ? Status() : wait_for(options, other);
}

void print_change_outcome(const MemberCommandOptions& options, const char* event, const NodeConfig& config,
                          const Watched& watched, const std::string& words) {
  if (!options.json) return print_line(words);
  JsonLine line;
  line.text("event", event).text("name", config.name);
  if (const auto process = running_process(config)) line.number("pid", process->pid);
  line.text("address", config.address).number("cql", config.cql().port).number("http", config.http_port);
  print_line(line.number("shards_moved", static_cast<int64_t>(watched.shards)).str());
}

/// The settings of the node that comes: those of the others, the next id and address, and all nodes as contacts.
Result<NodeConfig> new_node(const MemberCommandOptions& options, const boost::json::object& status,
                            const std::vector<NodeConfig>& nodes, const NodeConfig* replaced) {
  const NodeId highest = std::ranges::max(nodes, {}, &NodeConfig::id).id;
  const auto id = static_cast<uint32_t>(std::max<uint64_t>(count_at(status, "next_node"), highest.value + 1));
  if (id > 250) return fail(ErrorCode::invalid_argument, "this machine has no address left for node {}", id);
  TRY(const std::string data, absolute_path(options.data));
  NodeConfig config = replaced ? *replaced : nodes.front();
  config.id = NodeId{id};
  config.name = fmt::format("n{}", id);
  config.address = fmt::format("127.0.0.{}", id);
  config.data_folder = data + "/" + config.name;
  config.joined = true;
  config.stretched = false;
  if (options.witness) {
    config.place.datacenter = default_witness_datacenter;
    config.make_witness();
  }
  if (!options.datacenter.empty()) config.place.datacenter = options.datacenter;
  if (!options.rack.empty()) config.place.rack = options.rack;
  config.seeds.clear();
  config.cores = options.cores.value_or(config.cores);
  for (const NodeConfig& node : nodes) config.seeds.push_back(node.as_member());
  std::ranges::move(members_of_new_machine(config, config.cores), std::back_inserter(config.seeds));
  std::ranges::sort(config.seeds, {}, &MemberConfig::id);
  TRY_STATUS(check_node_config(config));
  return config;
}

Status begin_local_join(const MemberCommandOptions& options, const NodeConfig& sibling, NodeConfig& config,
                        const std::string& replaced) {
  boost::json::object body = introduction(config);
  if (!replaced.empty()) body["replaces"] = replaced;
  if (options.lose_data) body["lose_data"] = true;
  RealCore core;
  TRY_STATUS(check_ports_free(core, config));
  if (config.tls.enabled()) TRY_STATUS(give_certificate(options.data, sibling, config));
  TRY_STATUS(save_node_config(config));
  Status begun = unless_begun(post_to_cluster(options.data, "/members/add", body), options.data,
                              replaced.empty() ? "add" : "replace", config.name);
  // A refusal is certain; anything else may have begun, and is found again by the next attempt.
  if (!begun && begun.error().code == ErrorCode::already_exists) (void)remove_file(config.data_folder + "/node.toml");
  return begun;
}

/// A node that these commands start listens on a loopback address, which other machines cannot reach.
Status check_one_machine(const MemberCommandOptions& options) {
  TRY(const std::vector<NodeConfig> nodes, nodes_of_cluster(options.data));
  TRY(const boost::json::object status, status_of_cluster(options.data));
  const NodeConfig& own = nodes.front();
  if (!own.advertise.empty())
    return fail(ErrorCode::invalid_argument, "{} runs with --advertise and has all ports, so it stays the only node",
                own.name);
  const auto is_elsewhere = [&](const boost::json::value& member) {
    const std::string address = member.is_object() ? text_member(member.get_object(), "address") : own.address;
    return address != own.address && !is_loopback(address);
  };
  if (!needs_packaged_service(own) && std::ranges::none_of(array_member(status, "nodes"), is_elsewhere)) return {};
  std::string steps = fmt::format(
      "  on this machine: asterism node token --data {} >join.token\n"
      "  on the new one:  asterism {} --join {} --token join.token",
      options.data, needs_packaged_service(own) ? "setup" : "node start",
      Address{own.address, own.http_port}.to_string());
  if (!options.name.empty()) steps += " --replace " + options.name;
  return fail(ErrorCode::invalid_argument,
              "other machines cannot reach a node on this one's loopback. Let a machine join:\n{}", steps);
}

/// The machine of this folder whose join, or replacement of that member, an earlier command has begun.
std::optional<NodeConfig> find_begun(const boost::json::object& status, const std::vector<NodeConfig>& nodes,
                                     const std::string& replaced) {
  if (text_member(status, "change.replaces") != replaced) return std::nullopt;
  for (const NodeConfig& node : nodes)
    if (shows_change(status, replaced.empty() ? "add" : "replace", node.name) && !is_member(status, node.name))
      return node;
  return std::nullopt;
}

/// Adds a node or, with a name in the options, replaces that one. A change that an earlier command began goes on.
Status join_node(const MemberCommandOptions& options) {
  TRY_STATUS(check_one_machine(options));
  const bool replacing = !options.name.empty();
  std::optional<NodeConfig> replaced;
  if (replacing) {
    TRY(replaced, find_member_config(options));
    if (auto process = running_process(*replaced))
      return fail(ErrorCode::invalid_argument,
                  "{} runs as process {}: only a dead node can be replaced. Decommission it, or stop it first",
                  replaced->name, process->pid);
    TRY_STATUS(end_other_change(options));
  }
  TRY(const std::vector<NodeConfig> nodes, nodes_of_cluster(options.data));
  TRY(const boost::json::object status, status_of_cluster(options.data));
  // A dead node may have gone with the other change. Then the new one is simply added.
  const std::string member_replaced = replacing && is_member(status, options.name) ? options.name : "";
  NodeConfig config;
  if (auto begun = find_begun(status, nodes, member_replaced)) {
    config = std::move(*begun);
  } else {
    TRY(config, new_node(options, status, with_further_nodes(nodes), replaced ? &*replaced : nullptr));
    TRY_STATUS(begin_local_join(options, nodes.front(), config, member_replaced));
  }
  Watched watched{config.name};
  if (!running_process(config)) {
    auto launched = launch_and_wait(config);
    const auto now = status_of_cluster(options.data);
    const bool cancelled = now && (has_change_about(*now, config.name) ? flag_member(*now, "change.cancelled")
                                                                       : !is_member(*now, config.name));
    if (!launched && !cancelled)
      return fail(launched.error().code, "{}\n  Try again, or turn the change back with asterism node cancel {}",
                  launched.error().message, config.name);
  }
  TRY_STATUS(wait_for(options, watched));
  if (!watched.member) {
    TRY_STATUS(put_away(config));
    return fail(ErrorCode::closed, "the change was cancelled: {} is gone again", config.name);
  }
  if (replaced) TRY_STATUS(put_away(*replaced));
  for (const NodeConfig& node : with_further_nodes({config})) TRY_STATUS(wait_until_it_serves(node));
  TRY_STATUS(wait_for_replicas(options));
  const std::string shards = plural(watched.shards, "shard");
  const std::string words =
      config.place.is_witness ? config.name + " is the witness"
      : replacing
          ? fmt::format("{} has taken the place of {}: {} moved", config.name, options.name, shards)
          : fmt::format("{} is a member and serves CQL on {}: {} moved", config.name, config.cql().to_string(), shards);
  print_change_outcome(options, replacing ? "node_replaced" : "node_added", config, watched, words);
  return {};
}

/// A node that joins on another machine is not among the members yet.
NodeConfig joiner_elsewhere(const std::string& name) {
  NodeConfig config;
  config.name = name;
  config.address.clear();
  return config;
}

Result<NodeConfig> find_member_or_joiner(const MemberCommandOptions& options) {
  Result<NodeConfig> member = find_member_config(options);
  if (member || member.error().code != ErrorCode::not_found) return member;
  const auto status = status_of_cluster(options.data);
  return status && has_change_about(*status, options.name) ? joiner_elsewhere(options.name) : member;
}

Status cancel(const MemberCommandOptions& options) {
  // The cluster refuses a name that it does not know.
  const NodeConfig config = find_member_config(options).value_or(joiner_elsewhere(options.name));
  Watched watched{options.name};
  TRY_STATUS(post_to_cluster(options.data, "/members/cancel", {{"name", options.name}}));
  TRY_STATUS(wait_for(options, watched));
  if (!watched.member) TRY_STATUS(put_away(config));
  print_change_outcome(options, "change_cancelled", config, watched,
                       fmt::format("everything is back where it was: {} is {}", config.name,
                                   watched.member ? "a member as before" : "gone again"));
  return {};
}

/// What the node has and no other. Not all of that moves when the node leaves. None if the node cannot tell.
std::optional<std::vector<std::string>> only_copies_of(const MemberCommandOptions& options) {
  constexpr Duration patience = 5s;
  std::vector<std::string> found;
  const auto told = look_until(patience, [&]() -> std::optional<Status> {
    const auto problems = ask_problems(ask_status(options.data).value_or(std::vector<NodeAnswer>()));
    if (!problems) return std::nullopt;
    found.clear();
    for (const boost::json::object& obstacle : objects_in(*problems, "obstacles")) {
      if (text_member(obstacle, "node") != options.name) continue;
      // A node that does not answer, or is incomplete, may not have told everything.
      if (text_member(obstacle, "kind") != "only_copy") return std::nullopt;
      found.push_back(text_member(obstacle, "what"));
    }
    return Status();
  });
  return told ? std::optional(found) : std::nullopt;
}

/// A node leaves: by itself or, where it is dead, without being asked.
Status leave(const MemberCommandOptions& options, bool dead) {
  if (options.cancel) return cancel(options);
  TRY(const NodeConfig config, find_member_or_joiner(options));
  if (const auto process = running_process(config); dead && process)
    return fail(ErrorCode::invalid_argument,
                "{} runs as process {}: only a dead node can be removed. Decommission it, or stop it first",
                config.name, process->pid);
  if (dead) TRY_STATUS(end_other_change(options));
  TRY(const boost::json::object status, status_of_cluster(options.data));
  Watched watched{options.name};
  const char* what = dead ? "remove" : "decommission";
  // A dead node may have gone with the other change, and a live one after an earlier command was interrupted.
  const bool was_member = config.id.value < count_at(status, "next_node") && !has_change_about(status, config.name);
  const bool has_gone = !is_member(status, options.name) && (dead || was_member);
  const auto only_copies = dead || has_gone ? std::nullopt : only_copies_of(options);
  if (!has_gone && !shows_change(status, what, options.name)) {
    Status answer = post_to_cluster(options.data, dead ? "/members/remove_dead" : "/members/remove",
                                    {{"name", options.name}, {"lose_data", options.lose_data}});
    TRY_STATUS(unless_begun(std::move(answer), options.data, what, options.name));
  }
  TRY_STATUS(give_up(options, options.also_dead));
  TRY_STATUS(wait_for(options, watched));
  if (watched.member) return fail(ErrorCode::closed, "the change was cancelled: {} is a member as before", config.name);
  for (const NodeConfig& node : with_further_nodes({config}))
    if (running_process(node)) wait_for_last_clients(node);
  TRY_STATUS(put_away(config));
  const bool has_node_to_ask = is_remote(config) || nodes_of_cluster(options.data).has_value();
  if (options.also_dead.empty() && has_node_to_ask) TRY_STATUS(wait_for_replicas(options));
  const auto problems = ask_problems(ask_status(options.data).value_or(std::vector<NodeAnswer>()));
  const bool has_losses = problems && !array_member(*problems, "errors").empty();
  std::string advice = "can be deleted";
  if (!dead && !only_copies) advice = "may hold data that never moves: read docs/operate/grow.md before you delete it";
  if (has_losses) advice = "may hold data that asterism status reports as lost";
  if (only_copies && !only_copies->empty())
    advice = fmt::format("may hold data that has not moved: {}", fmt::join(*only_copies, "; "));
  const std::string folder = file_exists(config.data_folder) ? config.data_folder : "on its machine";
  print_change_outcome(options, "node_removed", config, watched,
                       fmt::format("{} has left the cluster: {} moved. Its folder {} {}", config.name,
                                   plural(watched.shards, "shard"), folder, advice));
  return {};
}

Status decommission(const MemberCommandOptions& options) { return leave(options, false); }

Status remove_dead(const MemberCommandOptions& options) {
  for (MemberCommandOptions next = options;; next.also_dead.erase(next.also_dead.begin())) {
    TRY_STATUS(leave(next, true));
    if (next.also_dead.empty()) return {};
    next.name = next.also_dead.front();
  }
}

/// The command goes on, because the voters may be starting.
void warn_without_majority(const std::string& data) {
  const auto status = status_of_cluster(data);
  if (status && !reaches_majority(*status)) print_error(fmt::format("waiting: {}", without_majority));
}

void add_member_command(CLI::App& node, Chosen& chosen, const char* name, const char* help,
                        Status (*run)(const MemberCommandOptions&), const char* name_help) {
  auto options = std::make_shared<MemberCommandOptions>();
  CLI::App* command = node.add_subcommand(name, help);
  if (name_help) command->add_option("name", options->name, name_help)->required();
  if (run == remove_dead) command->add_option("more", options->also_dead, "Further dead nodes, such as a whole rack's");
  if (run == join_node)
    add_folder_option(*command, options->data);
  else
    add_data_option(*command, options->data);
  command->add_flag("--json", options->json, "Print one line of JSON");
  if (run == decommission) command->add_flag("--cancel", options->cancel, "Move its shards back: it stays");
  if (run == remove_dead || run == decommission || (run == join_node && name_help))
    command->add_flag("--lose-data", options->lose_data, "Go on although only this node has some data");
  if (run == join_node)
    add_cores_option(*command, options->cores, "How many cores it uses, or all (as n1, or the dead node)");
  if (!name_help) {
    command->add_option("--datacenter", options->datacenter, "Where it stands (where n1 does)");
    command->add_option("--rack", options->rack, "In which rack it stands (in that of n1)");
    command
        ->add_flag("--witness", options->witness,
                   "It has no data and stands in a third place; the cluster is then stretched")
        ->excludes("--cores");
  }
  when_chosen(*command, chosen, [options, run] {
    warn_without_majority(options->data);
    return run(*options);
  });
}

}  // namespace

boost::json::object introduction(const NodeConfig& config) {
  const auto is_own_further = [&](const MemberConfig& seed) { return seed.place.machine == config.id; };
  return {{"id", config.id.value},
          {"name", config.name},
          {"address", config.address},
          {"rpc", config.rpc_port},
          {"cql", config.cql().port},
          {"http", config.http_port},
          {"cores", 1 + std::ranges::count_if(config.seeds, is_own_further)},
          {"datacenter", config.place.datacenter},
          {"rack", config.place.rack},
          {"witness", config.place.is_witness}};
}

Status wait_until_member(const std::string& data, const std::string& name, bool quiet) {
  MemberCommandOptions options;
  options.data = data;
  options.json = quiet;
  Watched watched{name};
  TRY_STATUS(wait_for(options, watched));
  if (watched.member) return wait_for_replicas(options);
  return fail(ErrorCode::closed, "the change was cancelled: {} is no member", name);
}

Result<ChangeEnd> wait_for_change(const std::string& data, const std::string& name, bool quiet) {
  MemberCommandOptions options;
  options.data = data;
  options.json = quiet;
  Watched watched{name};
  TRY_STATUS(wait_for(options, watched));
  return ChangeEnd{watched.shards, watched.cancelled};
}

std::string describe_change(const boost::json::object& change) {
  const std::vector<std::string> machines = machines_in(change);
  const std::string name = fmt::to_string(fmt::join(machines, ", ")), what = text_member(change, "what");
  const bool is_one = machines.size() == 1;
  const char* joins = flag_member(change, "adds_cores") ? (is_one ? " gets more cores" : " get more cores")
                                                        : (is_one ? " joins" : " join");
  const bool back = flag_member(change, "cancelled");
  std::string words = what == "decommission" ? name + " leaves"
                      : what == "remove"     ? name + ", which is dead, is removed"
                      : what == "rebalance"  ? name + " gets other tokens"
                      : what == "replace"
                          ? fmt::format("{} takes the place of {}", name, text_member(change, "replaces"))
                          : name + joins;
  if (back) words = name + (is_one ? " goes back to what it was" : " go back to what they were");
  const uint64_t moving = count_at(change, "moving");
  words += moving == 0 ? ": all shards are where they should be"
                       : fmt::format(": {} of {} still move", moving, plural(count_at(change, "shards"), "shard"));
  if (const std::string waits = text_member(change, "waits_for"); !waits.empty()) return words + "; waiting: " + waits;
  if (moving == 0) return words;
  const boost::json::value* rate = change.if_contains("moved_mib_s");
  const uint64_t most = count_at(change, "mib_per_second");
  if (!rate || !rate->is_number() || most == 0) return words;
  return words + fmt::format(", {:.1f} MiB/s (each node {} at most)", rate->to_number<double>(), most);
}

void add_member_commands(CLI::App& node, Chosen& chosen) {
  add_member_command(node, chosen, "add", "Start one more node in a running cluster of one machine", join_node,
                     nullptr);
  add_member_command(node, chosen, "decommission",
                     "Move a node's shards away, then take it out of the cluster and stop it", decommission,
                     "The node, such as n2");
  add_member_command(node, chosen, "remove",
                     "Take a dead node out of the cluster: its shards come from those that stay", remove_dead,
                     "The dead node, such as n2");
  add_member_command(node, chosen, "replace",
                     "Have a new node take the place of a dead one, in a cluster of one machine", join_node,
                     "The dead node, such as n2");
  add_member_command(node, chosen, "cancel", "Turn the change back by which a node joins, leaves or is rebalanced",
                     cancel, "The node that joins, leaves or is rebalanced");
}

}  // namespace asterism
