#include "cli/cluster/status_check.h"

#include "front/command/output.h"

namespace asterism {
namespace {

enum class CheckResult : uint8_t { ok = 0, warning = 1, critical = 2 };

int print_findings(CheckResult result, const std::vector<std::string>& findings) {
  constexpr const char* words[] = {"OK", "WARNING", "CRITICAL"};
  print_line(fmt::format("{}: {}", words[static_cast<size_t>(result)], fmt::join(findings, "; ")));
  return static_cast<int>(result);
}

void add_findings(const boost::json::array& problems, std::vector<std::string>& findings) {
  for (const boost::json::value& problem : problems)
    if (problem.is_object()) findings.push_back(text_member(problem.get_object(), "what"));
}

}  // namespace

std::vector<std::string> further_obstacles(std::string_view kind, const boost::json::object& problems,
                                           const std::set<std::string>& left_out) {
  std::vector<std::string> warnings, found;
  add_findings(array_member(problems, "warnings"), warnings);
  for (const boost::json::object& obstacle : objects_in(problems, "obstacles")) {
    if (text_member(obstacle, "kind") != kind) continue;
    std::string what = text_member(obstacle, "what");
    const bool is_told = left_out.contains(text_member(obstacle, "node")) || std::ranges::count(warnings, what) > 0;
    if (!is_told) found.push_back(std::move(what));
  }
  return found;
}

int print_critical_check(const std::string& why) { return print_findings(CheckResult::critical, {why}); }

int print_check(const std::vector<NodeAnswer>& machines, const boost::json::object& problems, bool problems_are_known) {
  const boost::json::object* fresh = freshest(machines);
  if (fresh == nullptr) return print_critical_check("no node answers");
  std::vector<std::string> findings;
  if (!reaches_majority(*fresh)) findings.emplace_back("the metadata has no majority");
  add_findings(array_member(problems, "errors"), findings);
  const bool is_critical = !findings.empty() || !array_member(problems, "without_majority").empty();

  std::set<std::string> not_up;
  for (const NodeAnswer& machine : machines) {
    const bool is_rebuilding = machine.status && text_member(*machine.status, "state") == "rebuilding";
    const std::string_view state = is_rebuilding ? "rebuilding" : state_word(machine, machines);
    if (state != "up") not_up.insert(machine.config.name);
    const bool has_own_warning = state == "sick";
    if (state != "up" && state != "left" && !has_own_warning)
      findings.push_back(fmt::format("{} is {}", machine.config.name, state));
  }
  add_findings(array_member(problems, "warnings"), findings);
  std::ranges::move(further_obstacles("lack", problems, not_up), std::back_inserter(findings));
  if (!problems_are_known) findings.emplace_back("no node has told its warnings in time");
  if (!findings.empty()) return print_findings(is_critical ? CheckResult::critical : CheckResult::warning, findings);
  // These last, and are no fault. Whoever is about to wipe a disk must read them.
  findings = further_obstacles("only_copy", problems, {});
  findings.insert(findings.begin(), "all nodes are up");
  return print_findings(CheckResult::ok, findings);
}

}  // namespace asterism
