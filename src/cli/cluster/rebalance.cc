// asterism rebalance: nodes get other tokens until all store and do about the same.
#include <CLI/CLI.hpp>
#include <boost/json.hpp>

#include "cli/cluster/commands.h"
#include "cli/cluster/members.h"
#include "front/command/ask_nodes.h"
#include "front/command/output.h"
#include "front/http/json_members.h"

namespace asterism {
namespace {

constexpr Duration look_limit = 25s;
constexpr size_t steps_most = 64;

struct RebalanceOptions {
  std::string data = default_data_folder;
  bool dry_run = false, json = false;
};

struct Done {
  size_t steps = 0;
  uint64_t shards = 0;
};

/// Sums over the nodes of a machine.
struct MachineBalance {
  std::string name;
  uint32_t cores = 0;
  double share = 0, share_after = 0, load_share = 0, load_share_after = 0, tokens_moved = 0;
};

int64_t applied_index_of(const NodeAnswer& answer) { return integer_member(answer.told(), "metadata.applied"); }

/// The response to GET /balance, from the freshest node: another may still have the ring from before the last step.
Result<boost::json::object> look(const std::string& data) {
  TRY(auto answers, ask_status(data));
  std::ranges::sort(answers, std::greater(), applied_index_of);
  Status last = fail(ErrorCode::unavailable, "no node answers: start the cluster with asterism up");
  for (const NodeAnswer& answer : answers) {
    if (!answer.status || text_member(*answer.status, "state") != "serving") continue;
    auto seen = ask_node(answer.config, {.target = "/balance", .limit = look_limit});
    if (seen) return seen;
    last = fail(seen.error());
  }
  return fail(last.error());
}

/// The node of the step that is under way; "" where there is none.
Result<std::string> under_way(const std::string& data) {
  TRY(const auto answers, ask_status(data));
  const auto change = change_under_way(answers);
  return change && text_member(*change, "what") == "rebalance" ? text_member(*change, "node") : std::string();
}

std::vector<MachineBalance> machines_of(const boost::json::object& seen) {
  std::vector<MachineBalance> machines;
  for (const boost::json::object& node : objects_in(seen, "nodes")) {
    const std::string name = text_member(node, "machine_name");
    auto machine = std::ranges::find(machines, name, &MachineBalance::name);
    if (machine == machines.end()) machine = machines.insert(machine, {.name = name});
    ++machine->cores;
    machine->share += real_member(node, "share");
    machine->share_after += real_member(node, "share_after");
    machine->load_share += real_member(node, "load_share");
    machine->load_share_after += real_member(node, "load_share_after");
    machine->tokens_moved += real_member(node, "tokens_moved");
  }
  return machines;
}

bool has_several_cores(const boost::json::object& seen) {
  return std::ranges::any_of(machines_of(seen), [](const MachineBalance& machine) { return machine.cores > 1; });
}

void print_balance(const boost::json::object& seen) {
  constexpr const char* row = "  {:10}{:>10}{:>10}{:>12}{:>10}{:>16}";
  const double mean = real_member(seen, "load_mean");
  const bool has_cores = has_several_cores(seen);
  print_line(dim(fmt::format(fmt::runtime(row), has_cores ? "machine" : "node", "stores", "then", "load", "then",
                             "tokens moved")));
  for (const MachineBalance& machine : machines_of(seen)) {
    const auto share = [&](double sum) { return fmt::format("{:.1f} %", sum / machine.cores * 100); };
    const auto load = [&](double sum) { return mean > 0 ? share(sum) : "-"; };
    print_line(fmt::format(fmt::runtime(row), machine.name, share(machine.share), share(machine.share_after),
                           load(machine.load_share), load(machine.load_share_after), machine.tokens_moved));
  }
  print_line(dim(has_cores ? "  100 % is the mean of a datacenter's cores; a machine shows the mean of its own"
                           : "  100 % is the mean of a datacenter's nodes"));
  if (has_cores)
    print_line(dim(fmt::format("  steps even single cores, of which one stores {:.1f} % off the mean",
                               real_member(seen, "unevenness") * 100)));
  print_line(dim(fmt::format("  load: of replicas, as of reading {:.0f} small rows a second by {}{}", mean,
                             has_cores ? "core" : "node",
                             flag_member(seen, "load_matters") ? "" : "; too little to move anything for")));
}

Status run_steps(const RebalanceOptions& options, Done& done) {
  for (size_t step = 0; step < steps_most; ++step) {
    TRY(const boost::json::object seen, look(options.data));
    TRY(std::string node, under_way(options.data));
    if (node.empty()) {
      const boost::json::array& steps = array_member(seen, "steps");
      if (steps.empty()) return {};
      TRY_STATUS(post_to_cluster(options.data, "/members/rebalance", {}));
      TRY(node, under_way(options.data));
      if (node.empty() && steps.front().is_string()) node = printable(std::string_view(steps.front().get_string()));
    }
    TRY(const ChangeEnd end, wait_for_change(options.data, node, options.json));
    // Where nothing has moved yet, the way back takes no time to be seen.
    TRY(const boost::json::object then, look(options.data));
    if (end.cancelled || text_member(then, "ring") == text_member(seen, "ring"))
      return fail(ErrorCode::closed, "the step of {} was cancelled: what the {} before it moved stays", node,
                  plural(done.steps, "step"));
    ++done.steps;
    done.shards += end.shards;
  }
  return {};
}

/// The busiest node's load above the mean, if it is significant.
std::string load_words(const boost::json::object& seen) {
  if (!flag_member(seen, "load_matters")) return "";
  return fmt::format("; the busiest does {:.0f} % more than the mean", real_member(seen, "load_excess") * 100);
}

void print_rebalance_outcome(const RebalanceOptions& options, const Done& done, const boost::json::object& before,
                             const boost::json::object& after) {
  const double was = real_member(before, "unevenness"), is = real_member(after, "unevenness");
  if (options.json) {
    JsonLine line;
    line.text("event", "rebalanced").number("steps", static_cast<int64_t>(done.steps));
    line.number("shards_moved", static_cast<int64_t>(done.shards));
    line.raw("unevenness_before", fmt::format("{:.4f}", was)).raw("unevenness", fmt::format("{:.4f}", is));
    line.raw("load_excess_before", fmt::format("{:.4f}", real_member(before, "load_excess")));
    line.raw("load_excess", fmt::format("{:.4f}", real_member(after, "load_excess")));
    return print_line(line.str());
  }
  // The balancer evens nodes, so the figures are those of single cores.
  const char* unit = has_several_cores(after) ? "core" : "node";
  if (done.steps == 0)
    return print_line(fmt::format("nothing moved: no {} stores more than {:.1f} % off the mean, or no step helps{}",
                                  unit, is * 100, load_words(after)));
  print_line(fmt::format("no {} stores more than {:.1f} % off the mean, where it was {:.1f} %: {} moved in {}{}", unit,
                         is * 100, was * 100, plural(done.shards, "shard"), plural(done.steps, "step"),
                         load_words(after)));
}

Status run_rebalance(const RebalanceOptions& options) {
  TRY(const boost::json::object before, look(options.data));
  if (options.dry_run) {
    if (options.json) {
      print_line(boost::json::serialize(before));
      return {};
    }
    print_balance(before);
    const size_t steps = array_member(before, "steps").size();
    print_line(steps == 0 ? "  no step would help enough"
                          : fmt::format("  {} would lead there", plural(steps, "step")));
    return {};
  }
  Done done;
  TRY_STATUS(run_steps(options, done));
  TRY(const boost::json::object after, look(options.data));
  print_rebalance_outcome(options, done, before, after);
  return {};
}

}  // namespace

void add_rebalance(CLI::App& app, Chosen& chosen) {
  auto options = std::make_shared<RebalanceOptions>();
  CLI::App* rebalance =
      app.add_subcommand("rebalance", "Give nodes other tokens until all store and do about the same");
  add_data_option(*rebalance, options->data);
  rebalance->add_flag("--dry-run", options->dry_run,
                      "Only show what each machine stores and does, and what it would then");
  rebalance->add_flag("--json", options->json, "Print one line of JSON");
  rebalance->footer(
      "A step moves at most four tokens of one node, with the shards that follow from it; asterism node cancel turns "
      "the\n"
      "one that is under way back. The cluster makes the same steps by itself where a node stores more than 10 % off\n"
      "the mean for a minute, or the busiest does more than 30 % above the mean for five, unless asterism settings "
      "balancer off.\n"
      "Load is what replicas do for clients; it is evened only where that leaves what nodes store even.");
  when_chosen(*rebalance, chosen, [options] { return run_rebalance(*options); });
}

}  // namespace asterism
