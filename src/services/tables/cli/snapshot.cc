// asterism snapshot: copies of a cluster's tables, beside its data.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <boost/json.hpp>
#include <ranges>

#include "engine/base/calendar.h"
#include "front/command/ask_nodes.h"
#include "front/command/backup_nodes.h"
#include "front/command/output.h"
#include "front/command/progress_bar.h"
#include "front/http/json_members.h"
#include "services/tables/cli/commands.h"
#include "services/tables/cli/cql_access.h"
#include "services/tables/service/snapshots.h"

namespace asterism {
namespace {

constexpr Duration margin = 30s, list_limit = 60s, delete_limit = 180s;

struct SnapshotOptions {
  std::string data = default_data_folder;
  std::string name;
  bool json = false;
};

/// The parts that the nodes of one machine have made.
struct MachinePart {
  std::string name;
  int64_t files = 0, bytes = 0, ms = 0;
  std::vector<std::string> folders{};
};

/// The nodes in the list `key` of `object`, as in "n1 n2". A machine's first node stands for its further ones.
/// `listing` is the response to /snapshots/list.
std::string machines_in(const boost::json::object& listing, const boost::json::object& object, const char* key,
                        const char* between = " ") {
  const boost::json::value* names = listing.if_contains("machine_names");
  const boost::json::object* machine_names = names ? names->if_object() : nullptr;
  const boost::json::array& nodes = array_member(object, key);
  std::string words;
  for (const boost::json::value& node : nodes) {
    if (!node.is_string()) continue;
    const boost::json::value* machine = machine_names ? machine_names->if_contains(node.get_string()) : nullptr;
    const bool is_covered = machine && *machine != node && std::ranges::find(nodes, *machine) != nodes.end();
    if (!is_covered) words += (words.empty() ? "" : between) + printable(std::string_view(node.get_string()));
  }
  return words;
}

std::string time_text(int64_t us) {
  std::string text = print_timestamp(us / 1000);
  return text.substr(0, 19) + "Z";
}

Result<boost::json::object> ask(const SnapshotOptions& options, const char* target, Duration limit) {
  RealCore core;
  TRY(const auto nodes, BackupNodes::open(core, options.data));
  const std::string body = boost::json::serialize(boost::json::object{{"name", options.name}});
  auto answer = run_task(core, nodes->post_to_any(target, body, limit));
  if (!*answer) return fail(answer->error());
  auto value = parse_json_object(**answer);
  if (!value) return fail(ErrorCode::corrupt, "the node's answer is no JSON object");
  return std::move(*value);
}

std::vector<MachinePart> parts_by_machine(const boost::json::object& made) {
  std::vector<MachinePart> parts;
  for (const boost::json::object& node : objects_in(made, "nodes")) {
    const std::string name = text_member(node, "machine_name");
    auto part = std::ranges::find(parts, name, &MachinePart::name);
    if (part == parts.end()) part = parts.insert(part, {.name = name});
    part->files += integer_member(node, "files");
    part->bytes += integer_member(node, "bytes");
    part->ms = std::max(part->ms, integer_member(node, "ms"));
    part->folders.push_back(text_member(node, "folder"));
  }
  return parts;
}

void print_made(const std::string& name, const boost::json::object& made) {
  constexpr const char* row = "  {:8}{:>7}{:>12}{:>10}   {}";
  const std::vector<MachinePart> parts = parts_by_machine(made);
  const char* noun = parts.size() < array_member(made, "nodes").size() ? "machine" : "node";
  print_line(fmt::format("Snapshot {} of {}, {}", name, plural(parts.size(), noun),
                         time_text(integer_member(made, "taken_us"))));
  print_line(dim(fmt::format(row, noun, "files", "bytes", "time", "folder")));
  for (const MachinePart& part : parts) {
    print_line(fmt::format(row, part.name, part.files, size_text(static_cast<uint64_t>(part.bytes)),
                           fmt::format("{} ms", part.ms), part.folders.front()));
    // A copy of the snapshot needs the folders of all cores.
    for (const std::string& folder : part.folders | std::views::drop(1))
      print_line(fmt::format(row, "", "", "", "", folder));
  }
}

Status create(const SnapshotOptions& options) {
  if (!is_snapshot_name(options.name))
    return fail(ErrorCode::invalid_argument,
                "a name has 1 to 64 letters, digits, '.', '_' and '-', and begins with a letter or digit");
  ProgressBar bar(!options.json);
  bar.show(-1, fmt::format("all nodes make snapshot {} …", options.name));
  auto made = ask(options, "/snapshots/create", Snapshots::take_limit + std::chrono::minutes(1) + margin);
  bar.clear();
  if (!made) return fail(made.error());
  const LeftOut left_out = left_out_in(*made);
  if (options.json) {
    (*made)["left_out"] = boost::json::value_from(left_out);
    (*made)["event"] = "snapshot_made";
    print_line(boost::json::serialize(*made));
    return {};
  }
  print_made(options.name, *made);
  print_error(printable(describe_left_out(left_out)));
  return {};
}

Status list(const SnapshotOptions& options) {
  TRY(const boost::json::object found, ask(options, "/snapshots/list", list_limit));
  if (options.json) {
    print_line(boost::json::serialize(found));
    return {};
  }
  print_line(dim(fmt::format("  {:24}{:23}{:>10}   {}", "snapshot", "taken", "bytes", "nodes")));
  std::string notes;
  for (const boost::json::object& each : objects_in(found, "snapshots")) {
    const std::string name = text_member(each, "name"), missing = machines_in(found, each, "missing", " and ");
    const int64_t taken_us = integer_member(each, "taken_us");
    std::string nodes = machines_in(found, each, "nodes");
    if (!missing.empty()) nodes += fmt::format("  (not found: {})", missing);
    print_line(fmt::format("  {:24}{:23}{:>10}   {}", name, taken_us > 0 ? time_text(taken_us) : "-",
                           size_text(static_cast<uint64_t>(integer_member(each, "bytes"))),
                           nodes.empty() ? "-" : nodes));
    if (const std::string error = text_member(each, "error"); !error.empty())
      notes += fmt::format("{}: {}; asterism snapshot delete {} removes it\n", name, error, name);
  }
  if (const std::string down = machines_in(found, found, "down", " and "); !down.empty())
    notes += fmt::format("{} did not answer, and may have more\n", down);
  if (!notes.empty()) (void)write_descriptor(2, notes);
  return {};
}

Status remove(const SnapshotOptions& options) {
  TRY_STATUS(ask(options, "/snapshots/delete", delete_limit + margin));
  print_line(options.json ? JsonLine().text("event", "snapshot_deleted").text("name", options.name).str()
                          : fmt::format("snapshot {} is deleted", options.name));
  return {};
}

CLI::App* add_command(CLI::App& snapshot, Chosen& chosen, const char* name, const char* help,
                      Status (*run)(const SnapshotOptions&), bool named) {
  auto options = std::make_shared<SnapshotOptions>();
  CLI::App* command = snapshot.add_subcommand(name, help);
  if (named) command->add_option("name", options->name, "Its name, such as monday")->required();
  add_data_option(*command, options->data);
  command->add_flag("--json", options->json, "Print one line of JSON");
  when_chosen(*command, chosen, [options, run] { return run(*options); });
  return command;
}

}  // namespace

void add_snapshot(CLI::App& app, Chosen& chosen) {
  CLI::App* snapshot = app.add_subcommand("snapshot", "Make, list and delete snapshots of a cluster's tables");
  snapshot->footer(left_out_help());
  snapshot->require_subcommand(1);
  add_command(*snapshot, chosen, "create", "Make a snapshot on all nodes, beside their data", create, true)
      ->footer(
          "All rows that were acknowledged before are in it. Only later changes take space: files are shared.\n"
          "It lies in data/snapshots/NAME of each node's folder. Copy these folders elsewhere to have a backup;\n"
          "asterism restore reads them.\n" +
          left_out_help());
  add_command(*snapshot, chosen, "list", "Show the snapshots there are, and on which nodes", list, false);
  add_command(*snapshot, chosen, "delete", "Delete a snapshot from all nodes", remove, true);
}

}  // namespace asterism
