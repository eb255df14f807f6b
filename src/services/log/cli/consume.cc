#include <CLI/CLI.hpp>

#include "services/log/cli/commands.h"
#include "services/log/cli/consume_run.h"

namespace asterism {

void add_consume(CLI::App& app, Chosen& chosen) {
  auto options = std::make_shared<ConsumeOptions>();
  CLI::App* consume = app.add_subcommand("consume", "Print the records of a topic, each as a line");
  consume->add_option("topic", options->topic, "The topic")->required();
  consume->add_option("--from", options->from, LogAccess::place_help)->capture_default_str();
  consume->add_flag("-f,--follow", options->follow, "Keep printing new records, until Ctrl-C");
  consume->add_option("-n,--count", options->count, "At most so many records");
  consume->add_option("--partition", options->partition, "Only this partition");
  consume->add_option("--key", options->key, "Only records with this key");
  add_access_options(*consume, *options);
  consume->add_flag("--json", options->json, "Print lines of JSON, with partition, offset, time, key and headers");
  when_chosen(*consume, chosen, [options] { return run_consume(*options); });
}

}  // namespace asterism
