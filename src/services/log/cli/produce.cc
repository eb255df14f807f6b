#include <CLI/CLI.hpp>

#include "services/log/cli/commands.h"
#include "services/log/cli/produce_run.h"

namespace asterism {

void add_produce(CLI::App& app, Chosen& chosen) {
  auto options = std::make_shared<ProduceOptions>();
  CLI::App* produce = app.add_subcommand("produce", "Add the lines of a file or of standard input to a topic");
  produce->add_option("topic", options->topic, "The topic; made where there is none")->required();
  produce->add_option("file", options->file, "The file (standard input)");
  produce
      ->add_option("--format", options->format,
                   "lines: each as it is; jsonl: key, value, time and headers as asterism consume --json prints them "
                   "(lines, unless it printed all of a .jsonl file)")
      ->check(CLI::IsMember({"lines", "jsonl"}));
  produce->add_option("--key-separator", options->key_separator,
                      "The part of a line before it is the record's key; \\t is a tab, \\x1f that byte");
  add_access_options(*produce, *options);
  produce->add_flag("--json", options->json, "Print the result as a line of JSON");
  when_chosen(*produce, chosen, [options] { return run_produce(*options); });
}

}  // namespace asterism
