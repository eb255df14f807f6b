#include <CLI/CLI.hpp>

#include "services/tables/cli/commands.h"
#include "services/tables/cli/export_run.h"

namespace asterism {

void add_export(CLI::App& app, Chosen& chosen) {
  auto options = std::make_shared<ExportOptions>();
  CLI::App* command = app.add_subcommand("export", "Write the rows of a table to a file of CSV or JSON lines");
  command->add_option("table", options->table, "KEYSPACE.TABLE")->required();
  command->add_option("file", options->file, "The file, which appears when it is whole; - for standard output")
      ->required();
  command->add_option("address", options->access.address, "The node to ask first (any of the cluster in --data)");
  command->add_option("--format", options->format, "csv or jsonl (by the file's name; else csv)")
      ->check(CLI::IsMember({"csv", "jsonl"}));
  command->add_flag("--header", options->header, "Name the columns in the first record of the CSV");
  command->add_flag("--spreadsheet", options->spreadsheet,
                    "Put ' in front of text that a spreadsheet would run as a formula; import removes it again");
  command->add_option("--columns", options->columns, "a,b,c: these columns (all: key first, then by name)");
  command->add_option("--delimiter", options->delimiter, "Between the fields of CSV; \\t for tabs")
      ->capture_default_str();
  command
      ->add_option("--escape", options->escape,
                   "In front of quotes and of itself in CSV; '\\' is what cqlsh's COPY FROM reads")
      ->capture_default_str();
  command->add_option("--null", options->null_text, "The text that stands for null in CSV; values like it are quoted")
      ->capture_default_str();
  command->add_option("--concurrency", options->concurrency, "Token ranges that are read at once")
      ->check(CLI::Range(1, 256))
      ->capture_default_str();
  command->add_option("--consistency", options->consistency, "How many replicas must agree on each row")
      ->capture_default_str();
  command->add_flag("--json", options->json, "Print the outcome as one line of JSON, and no progress");
  add_access_options(*command, options->access);
  command->footer(
      "Such as: asterism export shop.orders orders.csv --header\n"
      "asterism import with the same options reads the file back. Rows that change meanwhile are as they were or as\n"
      "they become. Exit status: 0, 1 after an error, 2 for wrong usage.");
  command->callback([options, &chosen] { chosen = [options] { return run_export(*options); }; });
}

}  // namespace asterism
