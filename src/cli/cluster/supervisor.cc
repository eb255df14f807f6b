#include "cli/cluster/supervisor.h"

#include <algorithm>
#include <boost/json.hpp>
#include <csignal>
#include <ranges>

#include "cli/cluster/advertised.h"
#include "cli/cluster/banner.h"
#include "cli/cluster/bundled_programs.h"
#include "cli/cluster/cores_option.h"
#include "cli/cluster/first_superuser.h"
#include "cli/cluster/own_authority.h"
#include "cli/cluster/packaged_service.h"
#include "cli/cluster/replacement.h"
#include "engine/ports/datagrams.h"
#include "engine/ports/loopback.h"
#include "engine/runtime/real/system_file.h"
#include "front/command/node_tls.h"
#include "front/command/output.h"
#include "front/http/http_client.h"
#include "front/http/json_members.h"

namespace asterism {

/// How long nodes get to end by themselves.
static constexpr Duration term_limit = prepare_stop_limit + 1500ms;
static constexpr Duration isolate_limit = 2s, slow_start = 10s;
/// A change of members that was not refused by then has begun.
static constexpr Duration begin_limit = 1500ms;
static constexpr size_t words_max = 4096;

static std::string error_line(std::string_view message) { return JsonLine().text("error", message).str(); }

int Supervisor::run() {
  core_.on_signals({SIGINT, SIGTERM, SIGHUP}, [this](int) {
    if (stopping_) return signal_all(SIGKILL);
    begin_stop();
  });
  if (Status prepared = prepare(); !prepared) fail_start(prepared.error());
  stop_if_ended();
  core_.run();
  if (lock_) (void)remove_file(supervisor_pid_path(data_));
  if (background_ && !announced_ && !failure_) failure_ = Error{ErrorCode::closed, "stopped before all nodes served"};
  if (failure_) print_error(explain_port_in_use(*failure_).message);
  if (admin_password_ && !announced_) print_error(password_notice(*admin_password_));
  return failure_ ? 1 : 0;
}

Status Supervisor::prepare() {
  TRY(data_, absolute_path(options_.data));
  if (std::ranges::any_of(read_cluster(data_).value_or(std::vector<NodeConfig>()), needs_packaged_service))
    return fail(ErrorCode::invalid_argument, "{} belongs to the package's service: run systemctl start asterism",
                options_.data);
  TRY_STATUS(make_folders(data_));
  auto locked = FileLock::acquire(supervisor_lock_path(data_));
  if (!locked)
    return fail(ErrorCode::invalid_argument,
                "asterism up already runs on {}: stop it with {}, or use another folder with --data", options_.data,
                down_command());
  lock_.emplace(std::move(*locked));
  // A full disk must not keep the nodes from starting.
  (void)write_process_file(supervisor_pid_path(data_));
  TRY_STATUS(finish_replacement(data_));
  TRY(std::vector<NodeConfig> configs, read_or_found_cluster(options_));
  resolve_memory(options_, configs);
  TRY_STATUS(change_settings(configs, options_));
  if (!advertised_.empty()) {
    TRY_STATUS(advertise(configs.front(), advertised_));
    TRY_STATUS(save_node_config(configs.front()));
  }
  TRY_STATUS(turn_tls_on(options_, configs));
  adds_logins_ =
      options_.authentication && !configs.front().authentication && file_exists(configs.front().data_folder + "/data");
  TRY(admin_password_, turn_authentication_on(options_, configs));
  TRY_STATUS(prepare_init(configs));
  for (NodeConfig& config : configs) nodes_.emplace_back().config = std::move(config);
  socket_ = data_ + "/up.sock";
  TRY(server_, serve_lines(core_, socket_,
                           [this](std::string question, LineReply reply) { answer(question, std::move(reply)); }));
  for (const Node& node : nodes_) TRY_STATUS(await_killed(core_, node.config));
  adopt_running();
  for (Node& node : nodes_)
    if (!node.watch) TRY_STATUS(check_ports_free(core_, node.config));
  TRY_STATUS(find_service_ports());
  for (Node& node : nodes_)
    if (!node.watch) TRY_STATUS(launch(node));
  begin_trials();
  announce_ready();
  slow_start_timer_.arm(core_.clock().now() + slow_start, [this] { tell_of_slow_start(); });
  return watch_all();
}

static bool is_free(RealCore& core, const ServicePort& port, const Address& address) {
  return (port.transport == ServicePort::Transport::udp || core.network().listen(address)) &&
         (port.transport == ServicePort::Transport::tcp || core.datagrams().bind(address));
}

/// Why the node cannot serve the port. Empty if it can, or if the port is off.
static std::string obstacle_to(RealCore& core, const NodeConfig& node, const ServiceDescriptor& service,
                               const ServicePort& port) {
  const Address address = node.service_address(port.name);
  if (address.port == 0) return {};
  if (service.needed_program != nullptr) {
    const NeededProgram program = service.needed_program(with_bundled_programs(node.settings));
    if (!file_exists(program.path)) return fmt::format("{} are not served: {}", service.name, program.advice);
  }
  if (is_free(core, port, address)) return {};
  return fmt::format("{} is taken, so {} are not served: {} chooses another port", address.to_string(), port.clients,
                     port.option());
}

void Supervisor::turn_off_taken(NodeConfig& config) const {
  for (const auto& [name, why] : services_off_) turn_off_named(config, name);
}

/// A service whose port is taken on one node is off on all, since each has a part in it. That is an error if the
/// service was asked for, or holds data.
Status Supervisor::find_service_ports() {
  if (std::ranges::any_of(nodes_, [](const Node& node) { return node.watch != nullptr; })) return {};
  for (const auto& [service, port] : all_ports()) {
    if (service.required || port.may_be_taken) continue;
    const auto holds_data = [&](const Node& node) {
      return file_exists(fmt::format("{}/data/{}", node.config.data_folder, service.data_folder));
    };
    for (const Node& node : nodes_) {
      const std::string obstacle = obstacle_to(core_, node.config, service, port);
      if (obstacle.empty()) continue;
      const bool is_optional = port.is_added && &port != &service.ports.front();
      const bool is_needed =
          std::ranges::count(options_.services, service.name) > 0 || std::ranges::any_of(nodes_, holds_data);
      if (options_.service_ports.contains(std::string(port.name)) || (is_needed && !is_optional))
        return fail(ErrorCode::unavailable, "{}", obstacle);
      services_off_[is_optional ? port.name : service.name] = obstacle;
      for (Node& each : nodes_) turn_off_taken(each.config);
      break;
    }
  }
  return {};
}

/// A service starts its program at the first request, which is late to learn that it cannot.
void Supervisor::begin_trials() {
  const NodeConfig& node = nodes_.front().config;
  for (const ServiceDescriptor& service : all_services()) {
    if (service.needed_program == nullptr || node.is_off(service)) continue;
    const NeededProgram program = service.needed_program(with_bundled_programs(node.settings));
    if (!program.trial.empty()) trials_.try_emplace(service.name, core_, program, [this] { announce_ready(); });
  }
}

Status Supervisor::watch_all() {
  watched_ = {data_};
  TRY(const std::vector<std::string> names, list_folder(data_));
  for (const std::string& name : names)
    if (name != "up.lock") watched_.push_back(data_ + "/" + name);
  TRY(folders_, watch_folders(core_, watched_, [this] { look_at_folders(); }));
  return {};
}

void Supervisor::look_at_folders() {
  const auto names = list_folder(data_);
  if (names && names->size() != watched_.size()) {
    // The watch cannot be replaced while it calls.
    watch_timer_.arm(core_.clock().now(), [this] {
      (void)watch_all();
      look_at_folders();
    });
  }
  const auto may_be_new = [this](const std::string& name) {
    const std::string folder = data_ + "/" + name;
    const auto runs_there = [&](const Node& node) { return node.watch && node.config.data_folder == folder; };
    return std::ranges::none_of(nodes_, runs_there) && file_exists(folder + "/node.toml");
  };
  // Starting nodes change their folders dozens of times, and parsing takes a millisecond for each node.
  if (!names || std::ranges::none_of(*names, may_be_new)) return adopt_running();
  if (auto configs = read_cluster(data_)) {
    for (NodeConfig& config : *configs) {
      if (std::ranges::any_of(nodes_, [&](const Node& node) { return node.config.id == config.id; })) continue;
      Node& node = nodes_.emplace_back();
      node.config = std::move(config);
      node.joined = announced_;
      turn_off_taken(node.config);
    }
  }
  adopt_running();
}

Status Supervisor::launch(Node& node) {
  TRY(node.launch, NodeLaunch::start(core_, node.config, {.ends_with_this = true, .supervisor_socket = socket_},
                                     [this, &node](const Status& status) { became_ready(node, status); }));
  node.state = State::starting;
  node.adopted = false;
  return watch(node, node.launch->process());
}

Status Supervisor::watch(Node& node, const ProcessName& process) {
  TRY(node.watch, watch_process(core_, process, [this, &node](ExitStatus status) { ended(node, status); }));
  return {};
}

void Supervisor::became_ready(Node& node, const Status& status) {
  if (auto reply = std::exchange(node.started, nullptr)) {
    // A restart: errors go to the requester.
    if (status) {
      node.state = State::up;
      announce_up(node);
    }
    return reply(status ? "{}" : error_line(status.error().message));
  }
  if (status) {
    node.state = State::up;
    return announce_ready();
  }
  const bool has_left = says_it_has_left(status.error());
  const bool is_last = std::ranges::count(nodes_, false, &Node::left) == 1;
  if (!has_left || is_last) return fail_start(status.error());
  if (Status retired = go_on_without(node); !retired) fail_start(retired.error());
}

Status Supervisor::go_on_without(Node& node) {
  TRY_STATUS(retire_node(node.config));
  node.left = true;
  print_error(fmt::format("{} has left the cluster, and is not started any more", node.config.name));
  announce_ready();
  return {};
}

void Supervisor::adopt_running() {
  if (stopping_) return;
  for (Node& node : nodes_) {
    if (node.watch) continue;
    auto process = running_process(node.config);
    if (!process || !watch(node, *process)) continue;
    node.state = State::up;
    node.adopted = true;
    if (announced_) announce_up(node);
  }
}

void Supervisor::announce_up(Node& node) {
  const int pid = node.watch->process().pid;
  if (json_)
    print_line(JsonLine().text("event", "node_up").text("name", node.config.name).number("pid", pid).str());
  else
    print_line(fmt::format("{} {} as process {}", node.config.name,
                           node.joined ? "has come and runs" : "was started again", pid));
  node.joined = false;
}

// Questions of the nodes.

void Supervisor::answer(const std::string& question, LineReply reply) {
  const boost::json::object asked = parse_json_object(question).value_or(boost::json::object());
  const std::string action = exact_text_member(asked, "action"), name = exact_text_member(asked, "node");
  if (stopping_) return reply(error_line("the cluster stops"));
  if (action == "list") return reply(list());
  if (action == "services-off") {
    boost::json::array names;
    for (const auto& [service, why] : services_off_) names.emplace_back(service);
    return reply(boost::json::serialize(names));
  }
  if (action == "add") return change_members(action, "", std::move(reply));
  // What is done to a further node is done to its machine.
  auto found = std::ranges::find_if(nodes_, [&](const Node& node) {
    return std::ranges::count(with_further_nodes({node.config}), name, &NodeConfig::name) > 0;
  });
  if (found == nodes_.end()) return reply(error_line("there is no such node"));
  if (action == "decommission" || action == "remove" || action == "cancel")
    return change_members(action, found->config.name, std::move(reply));
  act(*found, action, std::move(reply));
}

std::string Supervisor::list() const {
  boost::json::object nodes;
  for (const Node& node : nodes_) {
    const char* state = !node.watch                         ? "down"
                        : is_stopped(node.watch->process()) ? "frozen"
                        : node.state == State::starting     ? "starting"
                                                            : "running";
    for (const NodeConfig& each : with_further_nodes({node.config}))
      nodes[each.name] = {{"state", state}, {"cut_off", node.cut_off}, {"adopted", node.adopted}};
  }
  boost::json::object list{{"nodes", std::move(nodes)}};
  if (!problem_.empty()) list["problem"] = problem_;
  return boost::json::serialize(list);
}

void Supervisor::act(Node& node, const std::string& action, LineReply reply) {
  const int signal = action == "kill" ? SIGKILL : action == "freeze" ? SIGSTOP : action == "thaw" ? SIGCONT : 0;
  if (signal == 0 && action != "start" && action != "cut-off" && action != "heal")
    return reply(error_line("there is no such action"));
  if ((action == "start") == (node.watch != nullptr))
    return reply(error_line(node.config.name + (node.watch ? " is running" : " is down")));
  if (signal != 0) {
    for (const NodeConfig& further : further_nodes_of(node.config))
      if (const auto process = running_process(further); process && signal != SIGKILL)
        (void)send_signal(*process, signal);
    const Status sent = send_signal(node.watch->process(), signal);
    return reply(sent ? "{}" : error_line(sent.error().message));
  }
  if (action != "start") return tasks_.spawn(set_isolated(node, action == "cut-off", std::move(reply)));
  node.started = std::move(reply);
  if (Status launched = launch(node); !launched) became_ready(node, launched);
}

/// The command that people give does it, so that it can be interrupted and go on as theirs can.
void Supervisor::change_members(const std::string& action, const std::string& node, LineReply reply) {
  // One change at a time; cancelling is for the one that goes on.
  if (member_change_ && action != "cancel") return reply(error_line("another change of members is under way"));
  if (auto begun = std::exchange(member_reply_, nullptr)) begun("{}");
  SpawnOptions options;
  options.program = own_program();
  options.arguments = {"node", action};
  if (!node.empty()) options.arguments.push_back(node);
  options.arguments.insert(options.arguments.end(), {"--data", data_, "--json"});
  options.output_path = data_ + "/members.log";
  (void)write_file(options.output_path, "");
  auto child = spawn(options);
  if (!child) return reply(error_line(child.error().message));
  auto watched = watch_process(core_, child->process, [this](ExitStatus status) { members_changed(status); });
  if (!watched) return reply(error_line(watched.error().message));
  // A command whose change is turned back ends by itself, and need not say so.
  if (member_change_)
    if (auto rest = watch_process(core_, member_change_->process(), [this](ExitStatus) { superseded_.reset(); }))
      superseded_ = std::move(*rest);
  member_change_ = std::move(*watched);
  member_reply_ = std::move(reply);
  problem_.clear();
  begun_timer_.arm(core_.clock().now() + begin_limit, [this] {
    if (auto begun = std::exchange(member_reply_, nullptr)) begun("{}");
  });
}

void Supervisor::members_changed(ExitStatus status) {
  begun_timer_.cancel();
  std::string words = "the change of members was interrupted";
  if (auto said = read_file(data_ + "/members.log", words_max); said && !said->empty()) words = *said;
  if (words.starts_with("asterism: ")) words.erase(0, std::string_view("asterism: ").size());
  while (words.ends_with('\n')) words.pop_back();
  const bool done = status.code == 0;
  auto reply = std::exchange(member_reply_, nullptr);
  if (reply) reply(done ? "{}" : error_line(words));
  if (!reply && !done) problem_ = words;
  member_change_.reset();
}

/// Asks the node, since only it can disconnect from its peers.
static Task<Status> ask_to_isolate(Network& network, NodeConfig node, bool isolated) {
  const auto answer = co_await http_call(network, {.to = node.http(),
                                                   .method = HttpMethod::post,
                                                   .target = "/local/isolated",
                                                   .headers = {{"Content-Type", "application/json"}},
                                                   .body = isolated ? R"({"isolated":true})" : R"({"isolated":false})",
                                                   .limit = isolate_limit});
  if (!answer) co_return fail(answer.error().code, "{} does not answer: {}", node.name, answer.error().message);
  if (answer->status == 404) co_return fail(ErrorCode::unsupported, "{} was not started by asterism up", node.name);
  if (answer->status != 200) co_return fail(ErrorCode::internal, "{}", answer->body);
  co_return Status();
}

Task<void> Supervisor::set_isolated(Node& node, bool isolated, LineReply reply) {
  const std::vector<NodeConfig> nodes = with_further_nodes(std::vector(1, node.config));
  for (const NodeConfig& each : nodes)
    if (const Status done = co_await ask_to_isolate(core_.network(), each, isolated); !done)
      co_return reply(error_line(done.error().message));
  node.cut_off = isolated;
  reply("{}");
}

void Supervisor::tell_of_slow_start() const {
  if (announced_ || stopping_) return;
  for (const Node& node : nodes_)
    if (node.state != State::up && !node.left)
      print_error(fmt::format("{} does not serve yet: see {}, and run asterism status in another terminal",
                              node.config.name, log_path(node.config)));
}

Status Supervisor::prepare_init(const std::vector<NodeConfig>& configs) {
  const auto has_run = [](const NodeConfig& node) { return file_exists(node.data_folder + "/data"); };
  if (std::ranges::any_of(configs, has_run)) init_.clear();
  if (init_.empty()) return {};
  // Its failure empties the cluster, which no other machine may have joined by then.
  if (configs.front().authentication || !is_loopback(configs.front().address))
    return fail(ErrorCode::invalid_argument, "--init is for a cluster without logins, on loopback or on 0.0.0.0");
  return write_file(unfinished_path(data_), "");
}

Status Supervisor::begin_init() {
  const SpawnOptions options{.program = own_program(),
                             .arguments = {"apply-init", "--data", data_, "--", init_},
                             .output_path = data_ + "/init.log"};
  TRY_STATUS(write_file(options.output_path, ""));
  TRY(const Child child, spawn(options));
  TRY(init_process_, watch_process(core_, child.process, [this](ExitStatus status) { end_init(status); }));
  return {};
}

void Supervisor::end_init(ExitStatus status) {
  if (stopping_) return;
  if (status.code != 0) {
    std::string said(without_line_end(read_file(data_ + "/init.log").value_or("")));
    if (said.starts_with("asterism: ")) said.erase(0, std::string_view("asterism: ").size());
    return fail_start({ErrorCode::invalid_argument, said + "\n  The next start begins with an empty cluster."});
  }
  Status finished = remove_file(unfinished_path(data_));
  if (finished) finished = sync_folder(data_);
  if (!finished) return fail_start(finished.error());
  init_.clear();
  announce_ready();
}

void Supervisor::announce_ready() {
  if (announced_ || stopping_) return;
  if (!std::ranges::all_of(nodes_, [](const Node& node) { return node.left || node.state == State::up; })) return;
  if (!std::ranges::all_of(std::views::values(trials_), &ProgramTrial::has_ended)) return;
  if (!init_.empty()) {
    if (init_process_) return;
    if (const Status begun = begin_init(); !begun) fail_start(begun.error());
    return;
  }
  announced_ = true;
  print_banner();
  for (const auto& [service, trial] : trials_)
    if (!trial.failure().empty())
      print_error(fmt::format("{} cannot be served, since their program does not start: {}", service,
                              printable(trial.failure())));
  if (!background_) return;
  if (const Status entered = background_->enter(data_ + "/up.log"); !entered) fail_start(entered.error());
}

std::string Supervisor::down_command() const {
  return options_.data == default_data_folder ? "asterism down" : "asterism down --data " + options_.data;
}

void Supervisor::print_banner() const {
  auto members = nodes_ | std::views::filter([](const Node& node) { return !node.left; });
  const double seconds = std::chrono::duration<double>(core_.clock().now() - begun_).count();
  if (json_) {
    std::string list;
    for (const Node& node : members)
      list += (list.empty() ? "" : ",") + node_json(node.config, node.watch->process().pid);
    JsonLine off;
    for (const auto& [name, why] : services_off_) off.text(name, why);
    JsonLine line;
    line.boolean("ready", true)
        .raw("seconds", fmt::format("{:.3f}", seconds))
        .number("pid", current_process().pid)
        .raw("nodes", "[" + list + "]")
        .raw("off", off.str());
    if (admin_password_) line.text("admin", admin_role).text("admin_password", *admin_password_);
    return print_line(line.str());
  }
  const std::string count = plural(std::ranges::distance(members), "node");
  print_line(bold(fmt::format("Asterism is up: {} in {:.2f} s", count, seconds)) +
             dim(fmt::format("   data in {}", options_.data)));
  constexpr const char* row = "  {:5} {:13} {:21} {:29} {}";
  print_line("");
  print_line(dim(fmt::format(row, "node", "datacenter", "CQL", "HTTP", "process")));
  for (const Node& node : members)
    print_line(fmt::format(row, node.config.name, node.config.place.datacenter,
                           node.config.place.is_witness ? "-" : as_clients_see(node.config).cql().to_string(),
                           http_url(as_clients_see(node.config)), node.watch->process().pid));
  const NodeConfig first = as_clients_see(members.front().config);
  const std::string port = first.cql().port == NodeConfig().cql().port ? "" : fmt::format(" {}", first.cql().port);
  std::vector<Hint> hints;
  const auto hint = [&](std::string command, std::string_view use) { hints.push_back({command, std::string(use)}); };
  hint(http_url(first), "opens the console; so does any other node");
  const std::string login = first.authentication ? fmt::format("-u {} ", admin_role) : "";
  hint(shell_with_tls(first, "cqlsh ") + login + first.address + port, "opens a CQL shell; any Cassandra driver works");
  if (first.authentication) {
    hint(as_typed("asterism user add NAME") + data_argument(options_.data), "makes a user for clients of all services");
  } else {
    for (const auto& [service, face] : all_ports())
      if (const Address address = first.service_address(face.name); has_example(first, face))
        hint(fmt::format(fmt::runtime(face.example), address.to_string()), face.use);
  }
  if (first.tls.enabled() && file_exists(authority_path(options_.data)))
    hint(authority_path(options_.data), "is what clients must trust");
  hint(background_ ? as_typed(down_command()) : "Ctrl-C", "stops all nodes; their data stays");
  print_line("");
  print_hints(hints);
  const Node& largest = *std::ranges::max_element(members, {}, [](const Node& node) { return node.config.cores; });
  if (largest.config.cores > 1) print_line("  " + cores_note(largest.config));
  for (const auto& [service, why] : services_off_) print_line("  " + why);
  for (const std::string& why : closed_port_notes(first)) print_line("  " + why);
  if (admin_password_) print_line("  " + password_notice(bold(*admin_password_)));
  if (adds_logins_)
    print_line(
        dim("  If the cluster had a superuser already, as from a backup, its passwords stay: see user passwd --reset"));
}

void Supervisor::ended(Node& node, ExitStatus status) {
  const bool was_up = node.state == State::up;
  const int pid = node.watch->process().pid;
  node.watch.reset();
  node.state = State::down;
  node.cut_off = false;
  if (stopping_) return stop_if_ended();
  // The report of a node that failed to start is still in its pipe, which says why.
  if (!was_up) return;
  if (!announced_)
    return fail_start({ErrorCode::closed, fmt::format("{} ended: see {}", node.config.name, log_path(node.config))});
  if (!file_exists(node.config.data_folder + "/node.toml")) {
    if (json_)
      print_line(JsonLine().text("event", "node_left").text("name", node.config.name).number("pid", pid).str());
    else
      print_line(fmt::format("{} has left the cluster", node.config.name));
    return;
  }
  if (json_) {
    JsonLine line;
    line.text("event", "node_down").text("name", node.config.name).number("pid", pid);
    if (status.signal) line.number("signal", *status.signal);
    if (status.code) line.number("code", *status.code);
    print_line(line.str());
  } else {
    const std::string how = status.signal ? fmt::format(" by signal {}", *status.signal)
                            : status.code ? fmt::format(" with exit code {}", *status.code)
                                          : std::string();
    print_line(as_typed(fmt::format("{} ended{}. Start it again: asterism node start {} --data {}", node.config.name,
                                    how, node.config.name, options_.data)));
  }
  // It may have been started again before its end was seen.
  adopt_running();
}

void Supervisor::fail_start(const Error& error) {
  if (!failure_ && !stopping_) failure_ = error;
  begin_stop();
}

void Supervisor::begin_stop() {
  if (stopping_) return;
  adopt_running();
  stopping_ = true;
  if (member_change_) (void)send_signal(member_change_->process(), SIGTERM);
  if (init_process_) (void)send_signal(init_process_->process(), SIGTERM);
  signal_all(SIGTERM);
  kill_timer_.arm(core_.clock().now() + term_limit, [this] { signal_all(SIGKILL); });
  stop_if_ended();
}

void Supervisor::signal_all(int signal) {
  for (Node& node : nodes_) {
    if (!node.watch) continue;
    (void)send_signal(node.watch->process(), signal);
    // A stopped process notices SIGTERM only once it goes on.
    (void)send_signal(node.watch->process(), SIGCONT);
  }
}

bool Supervisor::all_ended() const {
  return std::ranges::none_of(nodes_, [](const Node& node) { return node.watch != nullptr; });
}

void Supervisor::stop_if_ended() {
  if (!stopping_ || !all_ended()) return;
  kill_timer_.cancel();
  core_.stop();
}

}  // namespace asterism
