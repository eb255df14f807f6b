#include <CLI/CLI.hpp>
#include <algorithm>
#include <boost/json.hpp>
#include <set>

#include "cli/cluster/commands.h"
#include "cli/cluster/datacenter.h"
#include "cli/cluster/members.h"
#include "cli/cluster/packaged_service.h"
#include "cli/cluster/service_table.h"
#include "cli/cluster/status_check.h"
#include "engine/ports/loopback.h"
#include "engine/runtime/real/files.h"
#include "front/command/ask_nodes.h"
#include "front/command/cluster_folder.h"
#include "front/command/columns.h"
#include "front/command/machine_answers.h"
#include "front/command/node_tls.h"
#include "front/command/output.h"
#include "front/http/json_members.h"

namespace asterism {
namespace {

std::string metadata_leader(const boost::json::object* status) {
  return status ? text_member(object_member(*status, "metadata"), "leader") : "";
}

std::optional<uint64_t> resident(const NodeAnswer& answer) {
  if (answer.process) {
    std::optional<uint64_t> sum = resident_bytes(*answer.process);
    for (const NodeAnswer& further : answer.further)
      if (sum) *sum += resident(further).value_or(0);
    return sum;
  }
  const boost::json::value* bytes = find_member(answer.told(), "load.resident_bytes");
  if (bytes == nullptr || !bytes->is_int64()) return std::nullopt;
  return static_cast<uint64_t>(bytes->get_int64());
}

boost::json::object node_object(const NodeAnswer& answer, const std::vector<NodeAnswer>& answers) {
  const NodeConfig& config = answer.config;
  boost::json::object node{{"name", config.name},
                           {"id", config.id.value},
                           {"address", config.address},
                           {"datacenter", config.place.datacenter},
                           {"rack", config.place.rack},
                           {"state", state_word(answer, answers)},
                           {"pid", nullptr},
                           {"cql", config.cql().port},
                           {"http", config.http_port}};
  if (!config.is_further()) node["cores"] = answer.further.size() + 1;
  if (config.place.is_witness) node["witness"] = true;
  boost::json::array further;
  for (const NodeAnswer& each : answer.further) further.push_back(node_object(each, answers));
  if (!further.empty()) node["further_nodes"] = std::move(further);
  if (answer.process) node["pid"] = answer.process->pid;
  if (auto bytes = resident(answer)) node["resident_bytes"] = *bytes;
  if (!answer.status) {
    node["error"] = answer.status.error().message;
    return node;
  }
  node["phase"] = text_member(*answer.status, "state");
  for (const char* name : {"uptime_s", "memory_bytes"})
    if (const boost::json::value* value = answer.status->if_contains(name)) node[name] = *value;
  for (const char* name : {"store_bytes", "free_bytes", "sick", "work_s", "version", "traffic", "services"})
    if (const boost::json::value* value = find_member(*answer.status, fmt::format("load.{}", name)))
      node[name] = *value;
  return node;
}

void print_problems(const boost::json::object& problems, std::string_view list, const std::string& label) {
  for (const boost::json::object& problem : objects_in(problems, list))
    print_line(fmt::format("  {} {}: {}", label, text_member(problem, "service"), text_member(problem, "what")));
}

void print_further_obstacles(const std::vector<NodeAnswer>& machines, const boost::json::object& problems) {
  std::set<std::string> down;
  for (const NodeAnswer& machine : machines)
    if (state_word(machine, machines) == std::string_view("down")) down.insert(machine.config.name);
  for (const std::string& lack : further_obstacles("lack", problems, down))
    print_line(fmt::format("  {} {}", dim("not ready"), lack));
  for (const std::string& only_copy : further_obstacles("only_copy", problems, {}))
    print_line(fmt::format("  {} {}", dim("before a wipe"), only_copy));
}

void print_json(const std::vector<NodeAnswer>& answers, const std::vector<ServiceRow>& services,
                const boost::json::object& problems) {
  const boost::json::object* fresh = freshest(answers);
  boost::json::object status;
  status["cluster"] = answers.front().config.cluster_name;
  boost::json::array nodes;
  for (const NodeAnswer& answer : answers) nodes.push_back(node_object(answer, answers));
  status["nodes"] = std::move(nodes);
  status["services"] = services_json(services);
  const boost::json::value* shards = fresh ? fresh->if_contains("shards") : nullptr;
  status["shards"] = shards ? *shards : boost::json::value(nullptr);
  if (const auto change = change_under_way(answers)) status["change"] = *change;
  for (const char* name : {"feature_level", "settings", "backup", "datacenters"})
    if (const boost::json::value* value = fresh ? fresh->if_contains(name) : nullptr) status[name] = *value;
  const std::string leader = metadata_leader(fresh);
  status["leaders"] = {{"metadata", leader.empty() ? boost::json::value(nullptr) : boost::json::value(leader)}};
  for (const char* list : {"errors", "warnings", "hot", "obstacles"}) status[list] = array_member(problems, list);
  print_line(boost::json::serialize(status));
}

std::optional<double> number_member(const NodeAnswer& answer, const char* name) {
  const boost::json::value* value = answer.status ? answer.status->if_contains(name) : nullptr;
  if (!value || !value->is_number()) return std::nullopt;
  return value->to_number<double>();
}

std::string age(std::optional<double> seconds) {
  if (!seconds) return "-";
  if (*seconds < 120) return fmt::format("{:.0f} s", *seconds);
  if (*seconds < 7200) return fmt::format("{:.0f} min", *seconds / 60);
  return *seconds < 172'800 ? fmt::format("{:.0f} h", *seconds / 3600) : fmt::format("{:.0f} d", *seconds / 86'400);
}

std::string memory(std::optional<uint64_t> bytes) { return bytes ? fmt::format("{} MiB", *bytes >> 20) : "-"; }

void print_least_free_disk(const std::vector<NodeAnswer>& answers) {
  std::optional<std::pair<int64_t, std::string>> least;
  for (const NodeAnswer& answer : answers) {
    const boost::json::value* free = find_member(answer.told(), "load.free_bytes");
    if (free == nullptr || !free->is_int64()) continue;
    const int64_t mib = free->get_int64() >> 20;
    if (!least || mib < least->first) least = {mib, answer.config.name};
  }
  if (!least) return;
  const auto& [mib, name] = *least;
  const std::string amount = mib < 10 << 10 ? fmt::format("{} MiB", mib) : fmt::format("{} GiB", mib >> 10);
  print_line(fmt::format("  {} {} on {}", dim("least free disk"), amount, name));
}

/// While the nodes are of different versions, which of them support more than what is active.
std::string feature_level(const std::vector<NodeAnswer>& answers, const boost::json::object& fresh) {
  const int64_t active = integer_member(fresh, "feature_level.active");
  std::string words = std::to_string(active), newer;
  for (const NodeAnswer& answer : answers)
    if (integer_member(answer.told(), "feature_level.supported") > active) newer += " " + answer.config.name;
  return newer.empty() ? words : fmt::format("{};{} can do more", words, newer);
}

void print_nodes(const std::vector<NodeAnswer>& answers) {
  // Racks are shown only if there are several.
  const bool racks = std::ranges::any_of(
      answers, [&](const NodeAnswer& answer) { return answer.config.place != answers.front().config.place; });
  std::vector<std::vector<std::string>> rows{
      {"node", "state", racks ? "place" : "datacenter", "CQL", "HTTP", "process", "up for", "memory", "version"}};
  const bool has_cores = std::ranges::any_of(answers, [](const NodeAnswer& answer) { return !answer.further.empty(); });
  if (has_cores) rows.back().insert(rows.back().end() - 1, "cores");
  for (const NodeAnswer& answer : answers) {
    const NodeConfig& config = answer.config;
    const std::string phase = text_member(answer.told(), "state");
    const std::string version = text_member(answer.told(), "load.version");
    rows.push_back({config.name, phase == "rebuilding" ? phase : state_word(answer, answers),
                    config.place.datacenter + (racks ? "/" + config.place.rack : ""),
                    config.place.is_witness ? "-" : config.cql().to_string(), http_url(config),
                    answer.process ? std::to_string(answer.process->pid) : "-", age(number_member(answer, "uptime_s")),
                    memory(resident(answer)), version.empty() ? "-" : version});
    if (has_cores) rows.back().insert(rows.back().end() - 1, std::to_string(answer.further.size() + 1));
  }
  constexpr size_t state_column = 1;
  const std::vector<size_t> widths = column_widths(rows, {8, 12, 16, 22, 30, 9, 9});
  for (const std::vector<std::string>& row : rows) {
    const bool is_header = &row == &rows.front();
    const std::string& state = row[state_column];
    const Colour colour = state == "up" ? Colour::green : state == "down" ? Colour::red : Colour::yellow;
    std::string line = "  ";
    for (size_t i = 0; i + 1 < row.size(); ++i) {
      const std::string padded = fmt::format("{:{}}", row[i], widths[i]);
      line += i == state_column && !is_header ? coloured(padded, colour) : padded;
    }
    line += row.back();
    print_line(is_header ? dim(line) : line);
  }
}

void print_table(const std::vector<NodeAnswer>& answers) {
  print_nodes(answers);
  const boost::json::object* fresh = freshest(answers);
  if (!fresh) return;
  if (const auto change = change_under_way(answers))
    print_line(fmt::format("  {} {}", dim("members"), describe_change(*change)));
  for (const std::string& line : describe_datacenters(*fresh))
    print_line(fmt::format("  {} {}", dim("datacenters"), line));
  const std::string leader = metadata_leader(fresh);
  print_line(fmt::format("  {} {}", dim("metadata leader"), leader.empty() ? "none" : leader));
  print_line(fmt::format("  {} {}", dim("feature level"), feature_level(answers, *fresh)));
  std::string shards;
  if (const boost::json::value* total = find_member(*fresh, "shards.total")) shards = boost::json::serialize(*total);
  for (const auto& [name, count] : object_member(*fresh, "shards.keyspaces"))
    shards += fmt::format("; {} {}", printable({name.data(), name.size()}), boost::json::serialize(count));
  if (!shards.empty()) print_line(fmt::format("  {} {}", dim("shards"), shards));
  print_least_free_disk(answers);
  if (const boost::json::value* backup = fresh->if_contains("backup"); backup && backup->is_object())
    print_line(fmt::format("  {} {}", dim("backups"), text_member(backup->get_object(), "summary")));
}

/// The services, and below them the same columns for each node.
void print_services(std::vector<ServiceRow> rows, const std::vector<NodeAnswer>& answers) {
  if (rows.empty()) return;
  for (const NodeAnswer& answer : answers)
    if (const auto traffic = traffic_of(answer))
      rows.push_back({.name = "all on " + answer.config.name, .traffic = *traffic});
  print_line("");
  for (const std::string& line : service_lines(rows)) print_line("  " + line);
}

/// Only its log can tell why a node whose process runs does not answer.
void print_last_complaints(const std::vector<NodeAnswer>& answers) {
  constexpr uint64_t log_bytes_max = 64 << 20;
  for (const NodeAnswer& answer : answers) {
    if (answer.status || !answer.process || answer.status.error().code == ErrorCode::timeout) continue;
    const Bytes log = read_file(log_path(answer.config), log_bytes_max).value_or("");
    const size_t error = log.rfind("Z error "), warning = log.rfind("Z warning ");
    const size_t last = error == Bytes::npos || (warning != Bytes::npos && warning > error) ? warning : error;
    if (last == Bytes::npos) continue;
    const size_t begin = log.rfind('\n', last) + 1;
    print_line(fmt::format("  {} {}", dim(answer.config.name + " logged"),
                           printable(BytesView(log).substr(begin, log.find('\n', last) - begin))));
  }
}

/// The command that replaces a machine other than this one. From outside the cluster, the package is assumed.
const char* replacement_elsewhere(const std::vector<NodeAnswer>& answers) {
  const auto runs_without_package = [](const NodeAnswer& answer) {
    return answer.process && !needs_packaged_service(answer.config);
  };
  return std::ranges::any_of(answers, runs_without_package) ? "node start --join MEMBER --replace"
                                                            : "setup --join MEMBER --replace";
}

void print_help_for_dead(const std::vector<NodeAnswer>& answers) {
  // A cluster that is stopped as a whole has lost no node.
  if (freshest(answers) == nullptr) return;
  const bool has_majority = reaches_majority(*freshest(answers));
  const std::string change_waits_for =
      text_member(change_under_way(answers).value_or(boost::json::object()), "waits_for");
  for (const NodeAnswer& answer : answers) {
    for (const NodeAnswer& further : answer.further)
      if (answer.status && !further.status)
        print_line(dim(
            fmt::format("  {0} does not answer; to restart {1}: asterism node stop {1} --force, then node start {1}",
                        further.config.name, answer.config.name)));
    if (answer.process || state_word(answer, answers) != std::string_view("down")) continue;
    const std::string& name = answer.config.name;
    const bool is_here = is_loopback(answer.config.address);
    std::string advice =
        fmt::format("  to bring {0} back: asterism node start {0}{1}", name, is_here ? "" : " on its machine");
    const bool change_has_advice = change_waits_for.contains(fmt::format("Start {};", name));
    if (has_majority && !change_has_advice)
      advice += fmt::format("; if it is gone for good: asterism {} {}",
                            is_here ? "node replace" : replacement_elsewhere(answers), name);
    print_line(dim(advice));
  }
  if (!has_majority) print_line(dim(fmt::format("  {}", without_majority)));
}

/// All answers were given within `asking`, so clocks that agree differ by that at most.
std::optional<std::string> clock_warning(const std::vector<NodeAnswer>& answers, Duration asking) {
  constexpr Duration skew_max = 1s;
  std::map<int64_t, std::string> by_clock_us;
  for (const NodeAnswer& answer : answers) {
    const boost::json::value* clock = find_member(answer.told(), "load.clock_us");
    if (clock != nullptr && clock->is_int64()) by_clock_us[clock->get_int64()] = answer.config.name;
  }
  if (by_clock_us.empty()) return std::nullopt;
  const auto& [earliest_us, behind] = *by_clock_us.begin();
  const auto& [latest_us, ahead] = *by_clock_us.rbegin();
  const std::chrono::duration<double> skew = std::chrono::microseconds(latest_us - earliest_us);
  if (skew <= asking + skew_max) return std::nullopt;
  // The clock that is further from the middle one is the odd one.
  const int64_t middle_us = std::next(by_clock_us.begin(), (std::ssize(by_clock_us) - 1) / 2)->first;
  const bool is_behind = middle_us - earliest_us > latest_us - middle_us;
  return fmt::format(
      "the clock of {} is {} {} that of {}, so synchronise the machines' clocks: a difference of up to "
      "clock_tolerance_seconds lets a write to a table hide a later one",
      is_behind ? behind : ahead, age(skew.count()), is_behind ? "behind" : "ahead of", is_behind ? ahead : behind);
}

/// Such a node still leads its share of the service's data, which clients that ask the leader then cannot reach.
std::vector<std::string> unserved_ports(const NodeAnswer& answer) {
  std::vector<std::string> warnings;
  for (const std::string& why : texts_member(answer.told(), "load.unserved"))
    warnings.push_back(
        fmt::format("on {}, {}. They may miss its share of the data: free the port, and restart the node",
                    answer.config.name, why));
  return warnings;
}

/// Adds what no single node can tell.
void add_own_warnings(const std::vector<NodeAnswer>& answers, Duration asking, boost::json::object& problems) {
  boost::json::array warnings = array_member(problems, "warnings");
  for (const NodeAnswer& answer : answers)
    if (answer.status && answer.status->contains("fault") && !answer.config.is_further())
      warnings.push_back(
          {{"service", "cluster"}, {"what", answer.config.name + " has a fault to try: see asterism fault list"}});
  for (const std::string& link : broken_links(answers))
    warnings.push_back({{"service", "cluster"}, {"what", link + ": check the network between them"}});
  for (const NodeAnswer& answer : answers)
    for (const std::string& what : unserved_ports(answer)) warnings.push_back({{"service", "cluster"}, {"what", what}});
  if (const auto skew = clock_warning(answers, asking)) warnings.push_back({{"service", "cluster"}, {"what", *skew}});
  problems["warnings"] = std::move(warnings);
}

/// See ServicePort::is_added. Only the settings of a node in a folder of this machine are known.
void print_unopened_ports(const NodeConfig& node) {
  if (node.data_folder.empty()) return;
  for (const auto& [service, port] : all_ports())
    if (port.is_added && (service.ports.front().is_added || !node.is_off(service)) &&
        node.faces.at(port.name).port == 0)
      print_line(dim(fmt::format("the port for {} is off: {}_port = {} in each node.toml opens it at the next start",
                                 port.clients, port.name, port.standard)));
}

struct StatusOptions {
  std::string data = default_data_folder;
  bool json = false, checks = false;
};

int run_status(const StatusOptions& options) {
  RealCore core;
  const Instant begun = core.clock().now();
  auto answers = ask_status(options.data);
  if (!answers && options.checks) return print_critical_check(answers.error().message);
  if (!answers) {
    print_error(answers.error().message);
    return 1;
  }
  const Result<boost::json::object> asked = ask_problems(*answers);
  if (!asked && asked.error().code == ErrorCode::timeout && freshest(*answers) != nullptr)
    print_error("warnings and errors are unknown: the node that was asked for them did not answer in time");
  boost::json::object problems = asked.value_or(boost::json::object());
  const boost::json::object holdings = ask_holdings(*answers).value_or(boost::json::object());
  add_other_members(*answers);
  add_relayed_status(*answers);
  add_own_warnings(*answers, core.clock().now() - begun, problems);
  const std::vector<ServiceRow> services = service_rows(*answers, holdings);
  const std::vector<NodeAnswer> machines = by_machine(*answers);
  if (options.checks) return print_check(machines, problems, asked.has_value());
  if (options.json) {
    print_json(machines, services, problems);
  } else {
    print_table(machines);
    print_services(services, machines);
    if (!machines.empty()) print_unopened_ports(machines.front().config);
    print_last_complaints(*answers);
    print_help_for_dead(machines);
    print_further_obstacles(machines, problems);
    print_problems(problems, "hot", coloured("hot", Colour::yellow));
    print_problems(problems, "warnings", coloured("warning", Colour::yellow));
    print_problems(problems, "errors", coloured("error", Colour::red));
  }
  return array_member(problems, "errors").empty() ? 0 : 1;
}

}  // namespace

void add_status(CLI::App& app, Chosen& chosen) {
  auto options = std::make_shared<StatusOptions>();
  CLI::App* status =
      app.add_subcommand("status", "Show the nodes, services and shards of a cluster; exit 1 if data is lost");
  add_data_option(*status, options->data);
  CLI::Option* json = status->add_flag("--json", options->json, "Print one line of JSON");
  status->add_flag("--check", options->checks, "Print one line; exit 1 for a warning, 2 if data is lost or not served")
      ->excludes(json);
  status->callback([options, &chosen] { chosen = [options] { return run_status(*options); }; });
}

}  // namespace asterism
