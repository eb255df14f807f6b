// asterism settings: cluster-wide settings that change at run time.
#include <CLI/CLI.hpp>
#include <boost/json.hpp>

#include "cli/cluster/commands.h"
#include "front/command/ask_nodes.h"
#include "front/command/output.h"

namespace asterism {
namespace {

struct SettingsOptions {
  std::string data = default_data_folder;
  std::string name, value;
  bool json = false;
};

Status run_settings(const SettingsOptions& options) {
  if (!options.value.empty())
    TRY_STATUS(post_to_cluster(options.data, "/settings", {{"name", options.name}, {"value", options.value}}));
  TRY(const boost::json::object status, status_of_cluster(options.data));
  boost::json::object settings = object_member(status, "settings");
  if (!options.name.empty() && !settings.contains(options.name))
    return fail(ErrorCode::not_found, "there is no setting '{}'", options.name);
  for (auto it = settings.begin(); it != settings.end();)
    it = options.name.empty() || it->key() == std::string_view(options.name) ? it + 1 : settings.erase(it);
  if (options.json) {
    print_line(boost::json::serialize(settings));
    return {};
  }
  for (const auto& [name, value] : settings)
    print_line(fmt::format("  {:24}{}", printable({name.data(), name.size()}),
                           text_member(settings, {name.data(), name.size()})));
  return {};
}

}  // namespace

void add_settings(CLI::App& app, Chosen& chosen) {
  auto options = std::make_shared<SettingsOptions>();
  CLI::App* settings = app.add_subcommand("settings", "Show or change the settings of a running cluster");
  settings->add_option("name", options->name, "Only this setting");
  settings->add_option("value", options->value, "The new value");
  add_data_option(*settings, options->data);
  settings->add_flag("--json", options->json, "Print one line of JSON");
  settings->footer(
      "balancer: on or off. Whether nodes get other tokens automatically, or only by asterism rebalance (on).\n"
      "clock_tolerance_seconds: 1 to 86400. A node whose clock is further off uses the majority's time (30).\n"
      "move_mib_per_second: 1 to 1000000. The most MiB of rows that a node fetches and sends for moving shards. "
      "It also applies to a change in progress (64).\n"
      "names_in_metrics: on or off. Whether metrics name queues and consumer groups where clients must log in (off).\n"
      "step_aside: on or off. Whether a sick node hands over its work, or is only reported (on).");
  when_chosen(*settings, chosen, [options] { return run_settings(*options); });
}

}  // namespace asterism
