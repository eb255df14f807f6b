#include <CLI/CLI.hpp>
#include <boost/json.hpp>

#include "cli/cluster/commands.h"
#include "cli/cluster/members.h"
#include "front/command/ask_nodes.h"
#include "front/command/output.h"

namespace asterism {
namespace {

struct RecoverOptions {
  std::string data = default_data_folder;
  bool json = false, lose_data = false;
};

Result<boost::json::object> ask_to_recover(const RecoverOptions& options) {
  TRY(const std::vector<NodeAnswer> answers, ask_status(options.data));
  const NodeAnswer* fresh = freshest_answer(answers);
  if (fresh == nullptr) return fail(ErrorCode::unavailable, "no node answers: start the cluster with asterism up");
  const std::string body = boost::json::serialize(boost::json::object{{"lose_data", options.lose_data}});
  TRY(boost::json::object said, post_to_node(fresh->config, "/recover", 60s, body));
  // Data with a replica on a node that is down is not listed.
  if (array_member(said, "groups").empty() && !reaches_majority(*fresh->status))
    return fail(ErrorCode::unavailable, "{}", without_majority);
  return said;
}

Status run_recover(const RecoverOptions& options) {
  TRY(const boost::json::object answer, ask_to_recover(options));
  const boost::json::array& groups = array_member(answer, "groups");
  if (options.json) {
    print_line(boost::json::serialize(boost::json::object{{"recovered", options.lose_data}, {"groups", groups}}));
  } else {
    for (const boost::json::object& group : objects_in(answer, "groups")) {
      // The rest of the text names this command.
      const std::string what = text_member(group, "what");
      print_line(fmt::format("  {}: {}", text_member(group, "service"), what.substr(0, what.rfind(". To "))));
    }
    if (groups.empty()) print_line("nothing needs to be recovered");
    if (!groups.empty() && options.lose_data) print_line("each of these goes on");
  }
  if (groups.empty() || options.lose_data) return {};
  return fail(ErrorCode::invalid_argument, "nothing was done: say --lose-data to go on without what may be lost");
}

}  // namespace

void add_recover(CLI::App& app, Chosen& chosen) {
  auto options = std::make_shared<RecoverOptions>();
  CLI::App* recover =
      app.add_subcommand("recover", "Let data that has lost too many replicas go on from those that are left");
  add_data_option(*recover, options->data);
  recover->add_flag("--json", options->json, "Print one line of JSON");
  recover->add_flag("--lose-data", options->lose_data, "Do it; without this the data is only listed");
  when_chosen(*recover, chosen, [options] { return run_recover(*options); });
}

}  // namespace asterism
