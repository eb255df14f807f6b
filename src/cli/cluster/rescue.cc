// asterism rescue: makes a working cluster of the machines that are left.
#include <CLI/CLI.hpp>
#include <boost/json.hpp>

#include "cli/cluster/commands.h"
#include "cli/cluster/members.h"
#include "front/command/ask_nodes.h"
#include "front/command/output.h"
#include "front/command/progress_bar.h"

namespace asterism {
namespace {

constexpr Duration rescue_answer_limit = 65s;

struct RescueOptions {
  std::string data = default_data_folder;
  bool json = false, yes = false;
};

std::string machines_named(const boost::json::object& plan, std::string_view list) {
  return fmt::to_string(fmt::join(texts_member(plan, list), ", "));
}

bool is_witness_answer(const NodeAnswer& answer) { return answer.config.place.is_witness; }

Result<NodeConfig> choose_survivor(std::vector<NodeAnswer> answers) {
  if (answers.size() > 1) std::erase_if(answers, is_witness_answer);
  if (const NodeAnswer* fresh = freshest_answer(answers)) return fresh->config;
  return fail(ErrorCode::unavailable,
              "no member answers. Start each machine that is left with asterism node start {}, which needs no "
              "majority, and run this again",
              answers.size() == 1 ? answers.front().config.name : "NAME");
}

/// The machines of the folder that the plan gives up.
std::vector<NodeConfig> gone_in_folder(const std::vector<NodeAnswer>& answers, const boost::json::object& plan) {
  const std::vector<std::string> gone = texts_member(plan, "gone");
  std::vector<NodeConfig> nodes;
  for (const NodeAnswer& answer : answers)
    if (!is_remote(answer.config) && std::ranges::count(gone, answer.config.name) > 0) nodes.push_back(answer.config);
  return nodes;
}

/// A node that is starting or frozen is not gone. A witness is given up also where it runs.
Status check_none_runs(const std::vector<NodeConfig>& gone) {
  for (const NodeConfig& node : gone)
    if (const auto process = running_process(node); process && !node.place.is_witness)
      return fail(ErrorCode::invalid_argument,
                  "{0} runs as process {1}: wait until it answers, or end it with asterism node stop {0} --force",
                  node.name, process->pid);
  return {};
}

void print_rescue_plan(const boost::json::object& plan) {
  print_line(fmt::format("left: {}", machines_named(plan, "stay")));
  print_line(fmt::format("gone: {}", machines_named(plan, "gone")));
  print_line("\n" + dim(fmt::format("  {:<14}{}", "service", "may be missing")));
  for (const boost::json::object& service : objects_in(plan, "services")) {
    std::string name = text_member(service, "service");
    std::vector<std::string> texts = texts_member(service, "may_be_missing");
    if (texts.empty()) texts.emplace_back("nothing");
    for (const std::string& text : texts) print_line(fmt::format("  {:<14}{}", std::exchange(name, ""), text));
  }
  print_line("\nA machine that ran until the disaster lacks only its last moments. One that was down or cut off lacks");
  print_line("all that was written since.\n");
}

void print_rescue_json(const boost::json::object& plan, bool rescued, const boost::json::array& lost) {
  boost::json::object line;
  line["rescued"] = rescued;
  for (const char* list : {"stay", "gone", "services"}) line[list] = array_member(plan, list);
  line["lost"] = lost;
  print_line(boost::json::serialize(line));
}

Result<boost::json::object> ask_for_rescue(const RescueOptions& options, const NodeConfig& survivor,
                                           const boost::json::object& body, const std::string& doing) {
  ProgressBar bar(!options.json);
  bar.show(-1, doing);
  auto answer = post_to_node(survivor, "/rescue", rescue_answer_limit, boost::json::serialize(body));
  if (answer) return answer;
  const Error& error = answer.error();
  const bool is_refused = error.code == ErrorCode::already_exists || error.code == ErrorCode::unauthorized;
  if (is_refused) return answer;
  return fail(error.code, "the rescue through {} was interrupted: {}. Run this again, and it goes on", survivor.name,
              error.message);
}

/// Until the machines that are gone are no members, and the others have all the replicas that they can hold.
Status wait_for_rescue(const RescueOptions& options, const boost::json::object& plan) {
  TRY(const std::vector<NodeAnswer> before, ask_status(options.data));
  if (const auto change = change_under_way(before)) {
    TRY(std::ignore, wait_for_change(options.data, text_member(*change, "node"), options.json));
  }
  TRY(const std::vector<NodeAnswer> after, ask_status(options.data));
  const boost::json::object* status = freshest(after);
  const auto is_still_member = [&](const std::string& name) { return is_member(*status, name); };
  if (status == nullptr || std::ranges::any_of(texts_member(plan, "gone"), is_still_member))
    return fail(ErrorCode::closed, "the rescue was interrupted. Run this again, and it goes on");
  // `up` and `node add` would otherwise count them.
  for (const NodeConfig& node : gone_in_folder(after, plan)) TRY_STATUS(retire_node(node));
  return wait_until_member(options.data, text_member(*status, "name"), options.json);
}

void print_rescue_outcome(const RescueOptions& options, const boost::json::object& plan) {
  const auto problems = ask_problems(ask_status(options.data).value_or(std::vector<NodeAnswer>()));
  const boost::json::array lost = problems ? array_member(*problems, "errors") : boost::json::array();
  if (options.json) return print_rescue_json(plan, true, lost);
  for (const boost::json::value& error : lost)
    if (const boost::json::object* each = error.if_object())
      print_line(fmt::format("lost in {}: {}", text_member(*each, "service"), text_member(*each, "what")));
  print_line(fmt::format("The cluster is rescued, and consists of {}.", machines_named(plan, "stay")));
  print_line(
      "Earlier backups may have writes that it lacks, so their folder takes no further one without --new-cluster.");
  print_line(
      as_typed("Let new machines join, and all data gets its replicas back: asterism node add on one computer,\n"
               "otherwise asterism node token."));
}

Status run_rescue(const RescueOptions& options) {
  TRY(const std::vector<NodeAnswer> answers, ask_status(options.data));
  TRY(const NodeConfig survivor, choose_survivor(answers));
  TRY(const boost::json::object plan, ask_for_rescue(options, survivor, {}, "asking which machines are left"));
  TRY_STATUS(check_none_runs(gone_in_folder(answers, plan)));
  if (!options.json) print_rescue_plan(plan);
  const bool has_ended = plan.contains("ended") && plan.at("ended") == true;
  if (!options.yes && !has_ended) {
    if (options.json) print_rescue_json(plan, false, {});
    return fail(ErrorCode::invalid_argument,
                "nothing was done. Start every machine that can still run, and make sure that no client reaches {}. "
                "Then say --yes to give those up for good",
                machines_named(plan, "gone"));
  }
  if (options.yes) {
    boost::json::object confirmed;
    confirmed["gone"] = array_member(plan, "gone");
    TRY(std::ignore, ask_for_rescue(options, survivor, confirmed, "the machines that are left elect a leader"));
    TRY_STATUS(wait_for_rescue(options, plan));
  }
  print_rescue_outcome(options, plan);
  return {};
}

}  // namespace

void add_rescue(CLI::App& app, Chosen& chosen) {
  auto options = std::make_shared<RescueOptions>();
  CLI::App* rescue = app.add_subcommand("rescue", "Make a working cluster of the minority that a disaster has left");
  add_data_option(*rescue, options->data);
  rescue->add_flag("--json", options->json, "Print one line of JSON");
  rescue->add_flag("--yes", options->yes, "Do it; without this it only says what may be missing");
  rescue->footer(
      "Every machine that does not answer is given up for good, so first start all that can still run.\n"
      "Example, after two of three machines or one of two datacenters were destroyed:\n"
      "  asterism rescue         # names the machines that are gone, and what each service may lack\n"
      "  asterism rescue --yes   # goes on without them; run it again if it was interrupted");
  when_chosen(*rescue, chosen, [options] { return run_rescue(*options); });
}

}  // namespace asterism
