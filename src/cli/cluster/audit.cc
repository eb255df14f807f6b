// asterism audit: the destructive and administrative acts in all services, from all nodes of a cluster.
#include <CLI/CLI.hpp>
#include <boost/json.hpp>

#include "cli/cluster/commands.h"
#include "front/command/ask_nodes.h"
#include "front/command/output.h"
#include "front/command/since.h"
#include "front/service/node_environment.h"

namespace asterism {
namespace {

constexpr size_t audit_lines_standard = 50;
constexpr Duration audit_limit = 10s;

struct AuditOptions {
  std::string data = default_data_folder;
  std::optional<size_t> lines;
  std::string since, text;
  bool json = false;
};

Result<boost::json::object> ask_for_trail(const std::string& data, const std::string& target) {
  TRY(const std::vector<NodeAnswer> answers, ask_status(data));
  const NodeAnswer* asked = freshest_answer(answers);
  if (asked == nullptr)
    return fail(ErrorCode::unavailable, "no node answers: changes.log in each node's folder has its part of the trail");
  return ask_node(asked->config, {.target = target, .limit = audit_limit});
}

std::string describe_act(const boost::json::object& line) {
  const std::string user = text_member(line, "user"), outcome = text_member(line, "outcome");
  // The outcome stands before the act, whose names could imitate one.
  std::string text =
      fmt::format("{} {} {:<8} {:<21} {:<7} {}", dim(text_member(line, "time")), bold(text_member(line, "node")),
                  user.empty() ? "-" : user, text_member(line, "address"), outcome, text_member(line, "what"));
  if (outcome != "done") text += coloured(fmt::format("  ({})", text_member(line, "reason")), Colour::yellow);
  return text;
}

Status print_trail(const AuditOptions& options, int64_t since_us) {
  const size_t lines = options.lines.value_or(options.since.empty() ? audit_lines_standard : TrailQuery::lines_max);
  const std::string target =
      fmt::format("/audit?lines={}&since_us={}&text={}", lines, since_us, percent_encode(options.text));
  TRY(const boost::json::object trail, ask_for_trail(options.data, target));
  for (const boost::json::object& line : objects_in(trail, "lines"))
    print_line(options.json ? boost::json::serialize(line) : describe_act(line));
  if (!options.lines && array_member(trail, "lines").size() == TrailQuery::lines_max)
    print_error(fmt::format("these are the last {} acts: --grep finds earlier ones", TrailQuery::lines_max));
  const std::vector<std::string> silent = texts_member(trail, "silent");
  if (silent.empty()) return {};
  return fail(ErrorCode::unavailable, "no answer from {}: the acts that clients asked for there are missing",
              fmt::join(silent, ", "));
}

int run_audit(const AuditOptions& options) {
  const std::optional<int64_t> since_us =
      options.since.empty() ? 0 : parse_since(options.since, RealCore().clock().wall_now().us);
  if (!since_us) {
    print_error("--since takes 90s, 15m, 2h, 3d or a time such as 2026-01-31T12:00: not " + printable(options.since));
    return 2;
  }
  const Status printed = print_trail(options, *since_us);
  if (!printed) print_error(printed.error().message);
  return printed ? 0 : 1;
}

}  // namespace

void add_audit(CLI::App& app, Chosen& chosen) {
  auto options = std::make_shared<AuditOptions>();
  CLI::App* audit = app.add_subcommand("audit", "Show who has deleted or administered what, in all services");
  add_data_option(*audit, options->data);
  audit->add_option("-n,--lines", options->lines, "At most so many of the last acts (50; with --since 1000)")
      ->check(CLI::Range(size_t{0}, TrailQuery::lines_max));
  audit->add_option("--since", options->since, "Not before: 90s, 15m, 2h or 3d ago, or a time (UTC)");
  audit->add_option("--grep", options->text, "Only acts whose user, address, words or outcome have this text");
  audit->add_flag("--json", options->json, "Print one line of JSON for each act");
  audit->footer(
      "With logins it is for superusers. Exit status: 0; 1 after an error, or if a node has not answered.\n\n"
      "  asterism audit --since 2h --grep orders");
  audit->callback([options, &chosen] { chosen = [options] { return run_audit(*options); }; });
}

}  // namespace asterism
