#include "cli/cluster/clearance_check.h"

#include <CLI/CLI.hpp>
#include <boost/json.hpp>

#include "front/command/output.h"

namespace asterism {
namespace {

struct ClearanceOptions {
  std::string name;
  std::string data = default_data_folder;
  bool wipe = false, json = false;
};

Result<boost::json::object> ask_cluster_for_clearance(const ClearanceOptions& options) {
  TRY(std::vector<NodeAnswer> answers, ask_status(options.data));
  if (freshest(answers) == nullptr)
    return fail(ErrorCode::unavailable, "no node answers: start the cluster with asterism up");
  // A node that is cut off would call all others down.
  if (std::ranges::any_of(answers,
                          [](const NodeAnswer& each) { return each.status && reaches_majority(*each.status); }))
    std::erase_if(answers, [](const NodeAnswer& each) { return each.status && !reaches_majority(*each.status); });
  Result<boost::json::object> clearance;
  for (const NodeAnswer& answer : answers) {
    if (!answer.status) continue;
    clearance = ask_clearance(answer.config, options.name);
    if (clearance || clearance.error().code == ErrorCode::already_exists) return clearance;
  }
  return fail(clearance.error().code, "no node can tell: {}", clearance.error().message);
}

int run_clearance_check(const ClearanceOptions& options) {
  Result<boost::json::object> clearance = ask_cluster_for_clearance(options);
  if (!clearance) {
    print_error(clearance.error().message);
    return 1;
  }
  const bool may_go = (*clearance)[options.wipe ? "may_wipe" : "may_stop"] == true;
  if (options.json) {
    print_line(boost::json::serialize(*clearance));
  } else {
    print_line(fmt::format("{} may {}be {} now", text_member(*clearance, "node"), may_go ? "" : "not ",
                           options.wipe ? "wiped" : "stopped"));
    print_obstacles(*clearance, options.wipe);
    print_outage(*clearance);
  }
  return may_go ? 0 : 1;
}

}  // namespace

Result<boost::json::object> ask_clearance(const NodeConfig& asked, const std::string& name) {
  constexpr Duration limit = 25s;  // the node's own is 20 s
  return ask_node(asked, {.target = "/clearance?node=" + percent_encode(name), .limit = limit});
}

void print_obstacles(const boost::json::object& clearance, bool of_wipe) {
  for (const boost::json::object& obstacle : objects_in(clearance, "obstacles")) {
    if (!of_wipe && text_member(obstacle, "kind") == "only_copy") continue;
    print_line(fmt::format("  {}: {}", text_member(obstacle, "service"), text_member(obstacle, "what")));
  }
}

void print_outage(const boost::json::object& clearance) {
  const std::string needy = text_member(clearance, "no_majority_without");
  if (!needy.empty()) print_line(fmt::format("No majority without {}: {}", text_member(clearance, "node"), needy));
}

void add_check_command(CLI::App& node, Chosen& chosen) {
  auto options = std::make_shared<ClearanceOptions>();
  CLI::App* check = node.add_subcommand("check", "Say whether a node may be stopped now; exit 1 and say why if not");
  check->add_option("name", options->name, "The node, such as n2")->required();
  add_data_option(*check, options->data);
  check->add_flag("--wipe", options->wipe, "Whether its disk may be emptied too, without a loss");
  check->add_flag("--json", options->json, "Print one line of JSON");
  check->callback([options, &chosen] { chosen = [options] { return run_clearance_check(*options); }; });
}

}  // namespace asterism
