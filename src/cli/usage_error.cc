// Explains a word of the command line that is no command or option.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <numeric>

#include "cli/commands.h"
#include "engine/base/ascii.h"
#include "front/command/output.h"
#include "front/service/services.h"

namespace asterism {
namespace {

constexpr size_t typed_bytes_max = 64;

/// Commands of Cassandra's administrators, and their counterparts.
constexpr std::pair<std::string_view, std::string_view> habits[] = {
    {"repair", "Replicas are repaired in the background; asterism verify compares them now"},
    {"scrub", "Damaged data is restored from other replicas; asterism verify compares them now"},
    {"flush", "Acknowledged writes are on disk already; asterism snapshot create NAME makes a backup"},
    {"compact", "Compaction runs in the background and needs no command"},
    {"cleanup", "A node deletes the rows of shards that have moved away by itself"},
    {"ring", "asterism shards shows which nodes hold which ranges"},
    {"describering", "asterism shards shows which nodes hold which ranges"},
    {"tablestats", "asterism shards shows sizes, asterism top the load"},
    {"info", "asterism status shows the nodes"},
    {"describecluster", "asterism status shows the nodes"},
    {"netstats", "asterism status shows the membership change under way"},
    {"tpstats", "asterism top shows the load of each node"},
    {"removenode", "asterism node remove NAME removes a node that is gone"},
    {"assassinate", "asterism node remove NAME removes a node that is gone"},
    {"listsnapshots", "asterism snapshot list shows them"},
    {"nodetool", "Its tasks are those of asterism status, asterism node, asterism verify and asterism snapshot"}};

/// Insertions, deletions, replacements and swaps of neighbours that turn one word into the other.
size_t edits_between(std::string_view a, std::string_view b) {
  std::vector<size_t> second_last(b.size() + 1), last(b.size() + 1), row(b.size() + 1);
  std::iota(row.begin(), row.end(), size_t{0});
  for (size_t i = 1; i <= a.size(); ++i) {
    second_last.swap(last);
    last.swap(row);
    row[0] = i;
    for (size_t j = 1; j <= b.size(); ++j) {
      row[j] = std::min({last[j] + 1, row[j - 1] + 1, last[j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1)});
      if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
        row[j] = std::min(row[j], second_last[j - 2] + 1);
    }
  }
  return row.back();
}

/// Empty if no name is near.
std::string nearest_name(const std::string& typed, const std::vector<std::string>& names) {
  const std::string word = folded(typed);
  std::string nearest;
  const size_t edits_max = word.size() < 6 ? 1 : 2;
  std::pair least{SIZE_MAX, SIZE_MAX};
  for (const std::string& name : names) {
    const size_t edits = edits_between(word, name);
    const bool is_prefix = word.size() > 2 && (name.starts_with(word) || word.starts_with(name));
    // A prefix counts as one edit. Among equals the real edits decide: "topics" is nearer to "topic" than to "top".
    const std::pair distance{is_prefix ? std::min<size_t>(edits, 1) : edits, edits};
    if (distance.first > edits_max || distance >= least) continue;
    least = distance;
    nearest = name;
  }
  return nearest;
}

std::vector<const CLI::App*> listed_commands(const CLI::App& app) {
  return app.get_subcommands([](const CLI::App* each) { return !each->get_group().empty(); });
}

std::string unknown_option(const CLI::App& command, const std::string& typed) {
  std::vector<std::string> names;
  for (const CLI::Option* option : command.get_options())
    for (const std::string& name : option->get_lnames()) names.push_back(name);
  const std::string option = typed.substr(0, typed.find('='));
  const std::string nearest =
      nearest_name(option.substr(std::min(option.find_first_not_of('-'), option.size())), names);
  return fmt::format("{} is no option of {}. {}", option, command_path(command),
                     nearest.empty() ? "--help lists them" : "Did you mean --" + nearest + "?");
}

std::string command_advice(const CLI::App& parent, const std::string& typed) {
  const auto* habit = std::ranges::find(habits, typed, [](const auto& each) { return each.first; });
  if (habit != std::end(habits)) return std::string(habit->second);
  std::vector<std::string> names, deeper;
  for (const CLI::App* command : listed_commands(parent)) {
    names.push_back(command->get_name());
    for (const CLI::App* below : listed_commands(*command))
      if (below->get_name() == typed) deeper.push_back(command_path(*below));
  }
  if (!deeper.empty()) return fmt::format("Did you mean {}?", fmt::join(deeper, " or "));
  if (const std::string nearest = nearest_name(typed, names); !nearest.empty())
    return fmt::format("Did you mean {} {}?", command_path(parent), nearest);
  if (names.empty()) return "It has no commands";
  return fmt::format("Its commands are {}", fmt::join(names, ", "));
}

}  // namespace

std::string command_path(const CLI::App& command) {
  return (command.get_parent() != nullptr ? command_path(*command.get_parent()) + " " : "") + command.get_name();
}

std::string explain_unknown_command(const CLI::App& parent, const std::string& word) {
  const std::string typed = printable(word.substr(0, typed_bytes_max));
  // It may be the command of a service that is not built.
  const std::string hint = parent.get_parent() == nullptr ? lacking_services_hint() : "";
  return fmt::format("'{}' is no command of {}{}. {}", typed, command_path(parent), hint,
                     command_advice(parent, typed));
}

std::optional<std::string> explain_unknown_word(const CLI::App& app) {
  for (const std::string& left : app.remaining()) {
    if (left == "--") continue;
    if (left.size() > 1 && left.starts_with('-')) return unknown_option(app, left.substr(0, typed_bytes_max));
    // A command that takes any words, such as `keys`, has no unknown ones.
    if (app.get_prefix_command()) break;
    if (listed_commands(app).empty() || !app.get_subcommands().empty()) break;
    return explain_unknown_command(app, left);
  }
  for (const CLI::App* chosen : app.get_subcommands())
    if (auto explained = explain_unknown_word(*chosen)) return explained;
  return std::nullopt;
}

}  // namespace asterism
