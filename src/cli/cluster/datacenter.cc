#include "cli/cluster/datacenter.h"

#include <CLI/CLI.hpp>
#include <boost/json.hpp>

#include "cli/cluster/commands.h"
#include "front/command/ask_nodes.h"
#include "front/command/look_until.h"
#include "front/command/output.h"
#include "front/command/progress_bar.h"
#include "front/http/json_members.h"

namespace asterism {
namespace {

constexpr Duration takeover_answer_limit = 65s;
constexpr Duration replicas_move_limit = std::chrono::hours(24 * 365);

struct DatacenterOptions {
  std::string data = default_data_folder;
  std::string name;
  std::optional<HomeSubject> subject;
  std::string subject_name;
  bool json = false, yes = false, lose_data = false, only = false, none = false;
};

Status print_datacenters(const DatacenterOptions& options) {
  TRY(const boost::json::object status, status_of_cluster(options.data));
  if (options.json) {
    print_line(boost::json::serialize(object_member(status, "datacenters")));
    return {};
  }
  const std::vector<std::string> lines = describe_datacenters(status);
  if (lines.empty()) print_line("the cluster is not stretched, and has no home");
  for (const std::string& line : lines) print_line(line);
  return {};
}

/// The cluster goes on by itself if the command is interrupted. While a side is out, nothing can be waited for.
Status change_and_wait(const DatacenterOptions& options, const char* action, const boost::json::object& body) {
  TRY(std::ignore, status_of_cluster(options.data));
  TRY_STATUS(post_to_cluster(options.data, fmt::format("/datacenters/{}", action), body));
  {
    ProgressBar bar(!options.json);
    int64_t most = 1;
    const auto outcome = look_until(replicas_move_limit, [&]() -> std::optional<Status> {
      const auto status = status_of_cluster(options.data);
      if (!status) return fail(status.error());
      const boost::json::object state = object_member(*status, "datacenters");
      const int64_t moving = integer_member(state, "moving");
      const std::string phase = text_member(state, "stretch");
      if (phase == "out" || (phase != "filling" && moving == 0)) return Status();
      most = std::max(most, moving);
      bar.show(1 - static_cast<double>(moving) / static_cast<double>(most),
               moving > 0 ? plural(moving, "group") + " still move" : "files and votes follow");
      return std::nullopt;
    });
    TRY_STATUS(outcome.value_or(fail(ErrorCode::timeout, "replicas still move")));
  }
  return print_datacenters(options);
}

Status stretch_cluster(const DatacenterOptions& options) { return change_and_wait(options, "stretch", {}); }
Status unstretch_cluster(const DatacenterOptions& options) { return change_and_wait(options, "unstretch", {}); }

Status choose_home(const DatacenterOptions& options) {
  if (options.name.empty() && !options.none)
    return fail(ErrorCode::invalid_argument, "name a datacenter, or say --none: asterism datacenter home dc1");
  boost::json::object body{{"datacenter", options.name}, {"keeps_all", options.only}};
  if (options.subject) {
    TRY(const boost::json::object subject, options.subject->find(options.data, options.subject_name));
    body.insert(subject.begin(), subject.end());
  }
  return change_and_wait(options, "home", body);
}

/// A node of the side that shall go on.
Result<NodeConfig> choose_taking_node(const DatacenterOptions& options) {
  TRY(const std::vector<NodeAnswer> answers, ask_status(options.data));
  for (const NodeAnswer& answer : answers) {
    const NodePlace& place = answer.config.place;
    if (answer.status && !place.is_witness && (options.name.empty() || place.datacenter == options.name))
      return answer.config;
  }
  return fail(ErrorCode::unavailable, "no machine of {} answers: start those that are left with asterism node start",
              options.name.empty() ? "either datacenter" : options.name);
}

/// A process that runs is not off, although it may be cut off or frozen.
Status check_side_is_off(const DatacenterOptions& options, const std::string& side) {
  if (is_server_chosen()) return {};
  TRY(const std::vector<NodeConfig> nodes, read_cluster(options.data));
  for (const NodeConfig& node : nodes)
    if (const auto process = running_process(node); process && node.place.datacenter == side)
      return fail(ErrorCode::invalid_argument,
                  "{0} is not off: {1} runs as process {2}. End it with asterism node stop {1} --force", side,
                  node.name, process->pid);
  return {};
}

Result<boost::json::object> ask_for_takeover(const DatacenterOptions& options, const NodeConfig& node, bool acts) {
  ProgressBar bar(!options.json);
  bar.show(-1, acts ? "the groups elect their leaders" : "asking which machines are left");
  const boost::json::object body{{"other_is_off", acts}, {"lose_data", options.lose_data}};
  return post_to_node(node, "/datacenters/takeover", takeover_answer_limit, boost::json::serialize(body));
}

Status take_over(const DatacenterOptions& options) {
  TRY(const NodeConfig node, choose_taking_node(options));
  TRY(boost::json::object outcome, ask_for_takeover(options, node, false));
  const std::string side = text_member(outcome, "datacenter"), other = text_member(outcome, "other");
  TRY_STATUS(check_side_is_off(options, other));
  if (options.yes) {
    TRY(outcome, ask_for_takeover(options, node, true));
  }
  const std::vector<std::string> risks = texts_member(outcome, "risks");
  if (options.json) print_line(boost::json::serialize(outcome));
  for (const std::string& risk : risks)
    if (!options.json) print_line(risk);
  if (outcome["taken_over"] == true) {
    if (options.json) return {};
    print_line(fmt::format("{} has taken over. {} catches up by itself when it returns", side, other));
    if (!risks.empty())
      print_line(fmt::format("Start or remove all machines of {} before those of {} start", side, other));
    return {};
  }
  if (!risks.empty() && !options.lose_data)
    return fail(ErrorCode::invalid_argument,
                "nothing was done, because {} may lack writes. Start what can still run, or say --yes --lose-data",
                side);
  return fail(
      ErrorCode::invalid_argument,
      "nothing was done. Make sure that all machines of {0} are off, and that nobody takes over there. Then say "
      "--yes, and {1} goes on without {0}",
      other, side);
}

CLI::App& add_datacenter_command(CLI::App& parent, Chosen& chosen, const char* name, const char* help,
                                 std::shared_ptr<DatacenterOptions> options, Status (*run)(const DatacenterOptions&)) {
  CLI::App* command = parent.add_subcommand(name, help);
  add_data_option(*command, options->data);
  command->add_flag("--json", options->json, "Print one line of JSON");
  when_chosen(*command, chosen, [options, run] { return run(*options); });
  return *command;
}

std::string describe_stretch(const boost::json::object& state) {
  const std::vector<std::string> sides = texts_member(state, "sides");
  const std::string phase = text_member(state, "stretch"), behind = text_member(state, "behind");
  const std::string witness = text_member(state, "witness");
  const std::string writes = phase == "whole" ? "every write is in both"
                             : phase == "out" ? behind + " is out"
                             : behind.empty() ? "both are being filled"
                                              : behind + " catches up";
  return fmt::format("stretched over {}, {}: {}", fmt::join(sides, " and "),
                     witness.empty() ? "without a witness" : "with the witness " + witness, writes);
}

}  // namespace

std::vector<std::string> describe_datacenters(const boost::json::object& status) {
  const boost::json::object state = object_member(status, "datacenters");
  std::vector<std::string> lines;
  if (!array_member(state, "sides").empty()) lines.push_back(describe_stretch(state));
  if (const std::string home = text_member(state, "home"); !home.empty())
    lines.push_back("leaders are at home in " + home);
  for (const boost::json::object& home : objects_in(state, "homes")) {
    const std::string part = home.contains("part") ? fmt::format("part {} of ", text_member(home, "part")) : "";
    const bool keeps_all = flag_member(home, "keeps_all");
    lines.push_back(fmt::format("{}{} is {} in {}", part, text_member(home, "of"),
                                keeps_all ? "kept wholly" : "at home", text_member(home, "datacenter")));
  }
  return lines;
}

void add_datacenter(CLI::App& app, Chosen& chosen) {
  CLI::App* parent = app.add_subcommand("datacenter", "Keep every write in two datacenters, and leaders in one");
  parent->require_subcommand(1);
  parent->footer("Example: asterism datacenter stretch; asterism datacenter home dc1");
  const auto add = [&](const char* name, const char* help, auto options, auto run) -> CLI::App& {
    return add_datacenter_command(*parent, chosen, name, help, options, run);
  };
  const auto fresh = [] { return std::make_shared<DatacenterOptions>(); };
  add("status", "Show whether both datacenters have all writes, and the homes", fresh(), print_datacenters);
  add("stretch", "Keep every write in both datacenters of a running cluster", fresh(), stretch_cluster);
  add("unstretch", "Go back to three replicas, of which one datacenter has two", fresh(), unstretch_cluster);

  const auto takeover = fresh();
  CLI::App& taking =
      add("takeover", "Go on without the other datacenter, where no witness decides", takeover, take_over);
  taking.add_option("name", takeover->name, "The datacenter that goes on (the one that answers)");
  taking.add_flag("--yes", takeover->yes, "All machines of the other datacenter are off; without this it only checks");
  taking.add_flag("--lose-data", takeover->lose_data, "Go on although this datacenter may lack writes");
}

void add_datacenter_home(CLI::App& app, Chosen& chosen, const HomeSubjects& subjects) {
  const auto home = std::make_shared<DatacenterOptions>();
  CLI::App& homing = add_datacenter_command(*app.get_subcommand("datacenter"), chosen, "home",
                                            "Keep leaders and primaries in one datacenter", home, choose_home);
  CLI::Option* name = homing.add_option("name", home->name, "The datacenter, such as dc1");
  std::vector<CLI::Option*> earlier;
  for (const HomeSubject& subject : subjects) {
    const auto choose = [home, subject](const std::string& subject_name) {
      home->subject = subject;
      home->subject_name = subject_name;
    };
    CLI::Option* option = homing.add_option_function<std::string>(subject.option, choose, subject.help);
    for (CLI::Option* other : earlier) option->excludes(other);
    earlier.push_back(option);
  }
  homing
      .add_flag("--only", home->only, "Keep all its replicas there: commits are quick, and burn with that datacenter")
      ->needs(name);
  homing.add_flag("--none", home->none, "Remove the home")->excludes(name);
}

}  // namespace asterism
