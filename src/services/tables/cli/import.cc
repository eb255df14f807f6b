#include <CLI/CLI.hpp>
#include <csignal>

#include "engine/runtime/real/files.h"
#include "front/command/output.h"
#include "services/tables/cli/cassandra_copy.h"
#include "services/tables/cli/commands.h"
#include "services/tables/cli/import_run.h"

namespace asterism {
namespace {

struct ImportArguments {
  ImportOptions options;
  CassandraCopyOptions copy;
  std::string consistency = "LOCAL_QUORUM";
  bool header = false, no_header = false, spreadsheet = false, no_spreadsheet = false;
};

/// One character, also where \t stands for a tab and two backslashes for one. Empty: it is none.
std::string one_character(const std::string& text) {
  if (text == "\\t") return "\t";
  if (text == "\\\\") return "\\";
  return text.size() == 1 && text != "\n" && text != "\r" ? text : "";
}

/// Errors: invalid_argument.
Status check_import(ImportArguments& given) {
  ImportOptions& options = given.options;
  InputForm& form = options.form;
  if (given.header || given.no_header) options.header = given.header;
  if (given.spreadsheet || given.no_spreadsheet) form.marks = given.spreadsheet ? "removed" : "kept";
  if (!form.delimiter.empty()) {
    const bool blank = form.delimiter.size() > 1 && form.delimiter.ends_with(' ');
    if (blank) form.delimiter.pop_back();
    form.delimiter = one_character(form.delimiter);
    if (form.delimiter.empty() || form.delimiter == "\"")
      return fail(ErrorCode::invalid_argument,
                  "--delimiter takes one character, such as ; or \\t, and a blank where one is behind each");
    if (blank) form.delimiter += ' ';
  }
  if (!form.escape.empty() && form.escape != cqlsh_escape && form.escape != dsbulk_escape && form.escape != no_escape) {
    form.escape = one_character(form.escape);
    if (form.escape.empty() || form.escape == form.delimiter)
      return fail(ErrorCode::invalid_argument, "--escape takes one character, such as '\\', or cqlsh, dsbulk or none");
  }
  if (!cql::wire::parse(given.consistency, options.consistency))
    return fail(ErrorCode::invalid_argument, "{} is no consistency level: try ONE, QUORUM or LOCAL_QUORUM",
                given.consistency);
  const bool copies = !given.copy.source.address.empty();
  if (!copies && options.file.empty())
    return fail(ErrorCode::invalid_argument, "{} is required, or --from-cassandra",
                options.table.empty() ? "table" : "file");
  if (copies && !options.file.empty())
    return fail(ErrorCode::invalid_argument, "--from-cassandra takes no file, and at most one keyspace or table");
  if (options.resume && options.from_stdin())
    return fail(ErrorCode::invalid_argument, "--resume needs a file: standard input cannot be read again");
  return {};
}

CassandraCopyOptions copy_options(const ImportArguments& given) {
  CassandraCopyOptions copy = given.copy;
  copy.source.tls = !copy.source.ca.empty();
  copy.target = given.options.access;
  copy.only = given.options.table;
  copy.resume = given.options.resume;
  copy.rows_per_s = given.options.rows_per_s;
  copy.consistency = given.options.consistency;
  copy.json = given.options.json;
  return copy;
}

int run_import(ImportArguments& given) {
  if (Status right = check_import(given); !right) {
    print_error(right.error().message);
    return 2;
  }
  if (!given.copy.source.address.empty()) return run_cassandra_copy(copy_options(given));
  RealCore core;
  ImportRun run(core, given.options);
  core.on_signals({SIGINT, SIGTERM}, [&](int) { run.interrupt(); });
  const auto done = run_task(core, run.run());
  if (*done || (given.options.json && run.begun())) print_line(run.summary());
  if (*done) return 0;
  print_error(done->error().message);
  if (run.added_to_counters())
    print_error("rows that were sent stay added to the counters: another import would add them again");
  else if (file_exists(run.progress_path()) && done->error().code != ErrorCode::already_exists)
    print_error("how far it came is kept: go on with --resume");
  return 1;
}

/// The options that say how the file is written.
void add_form_options(CLI::App& import, ImportArguments& given) {
  ImportOptions& options = given.options;
  import.add_option("--delimiter", options.form.delimiter,
                    "Between the fields of CSV; \\t for tabs (found among , ; tab and |)");
  import.add_option("--escape", options.form.escape,
                    "The character that escapes quotes in CSV, such as '\\'; cqlsh or dsbulk for their files; none if "
                    "quotes are text (quotes are doubled)");
  import.add_option("--encoding", options.form.encoding,
                    "Of the text, such as windows-1252 (UTF-8, or what its byte order mark says)");
  import
      .add_option("--decimal", options.form.decimal,
                  "The decimal separator: with , 1.234,50 is 1234.50 (a point, and no thousands)")
      ->check(CLI::IsMember({",", "."}));
  import
      .add_option(
          "--dates", options.form.dates,
          "iso, dmy (31/12/2026), mdy, serial (46387, as spreadsheets count days) or unix (seconds); without it "
          "an ambiguous date is an error")
      ->check(CLI::IsMember({"iso", "dmy", "mdy", "serial", "unix"}));
  import
      .add_option(
          "--null", options.null_text,
          "The unquoted CSV field that leaves its column as it is; with '\"\"' quoted ones that are empty do, too")
      ->capture_default_str();
  import.add_option("--blobs", options.form.blobs, "hex or base64 (found in the first records; else hex)")
      ->check(CLI::IsMember({"hex", "base64"}));
  CLI::Option* spreadsheet =
      import.add_flag("--spreadsheet", given.spreadsheet,
                      "Remove the ' in front of text that looks like a formula (where the file has a byte order mark)");
  import.add_flag("--no-spreadsheet", given.no_spreadsheet, "Keep it")->excludes(spreadsheet);
}

void add_cassandra_options(CLI::App& import, CassandraCopyOptions& copy) {
  CLI::Option* from = import.add_option(
      "--from-cassandra", copy.source.address,
      "Copy all keyspaces, or the named keyspace or table, from the Cassandra at this address, and compare both sides");
  import.add_option("--from-user", copy.source.user, "Log in to Cassandra as this role")->needs(from);
  import.add_option("--from-password-file", copy.source.password_file, "File with that role's password")->needs(from);
  import.add_option("--from-ca", copy.source.ca, "PEM file: reach Cassandra by TLS, and trust this authority")
      ->needs(from);
  import.add_flag("--compare", copy.only_compares, "Only compare with Cassandra")->needs(from);
}

}  // namespace

void add_import(CLI::App& app, Chosen& chosen) {
  auto given = std::make_shared<ImportArguments>();
  ImportOptions& options = given->options;
  CLI::App* import =
      app.add_subcommand("import", "Load rows from a file of CSV or JSON lines, or from a running Cassandra");
  import->add_option("table", options.table, "KEYSPACE.TABLE");
  import->add_option("file", options.file, "The file; - for standard input");
  import->add_option("address", options.access.address, "The node to ask first (any of the cluster in --data)");
  import->add_option("--format", options.format, "csv or jsonl (by the file's name; else csv)")
      ->check(CLI::IsMember({"csv", "jsonl"}));
  CLI::Option* header =
      import->add_flag("--header", given->header,
                       "The first record of the CSV names the columns, or one below a title (found by itself)");
  import->add_flag("--no-header", given->no_header, "All records are rows, also one that has the names of columns")
      ->excludes(header);
  import->add_option("--columns", options.columns,
                     "a,b,c: the columns of the fields (the header's; else all, key first, then by name)");
  import->add_flag("--skip-unknown", options.skip_unknown, "Leave out columns of the file that the table lacks");
  add_form_options(*import, *given);
  import->add_flag("--resume", options.resume, "Go on with an import of this file that did not end");
  import->add_option("--max-errors", options.errors_max, "Rows that may be rejected before the import stops")
      ->capture_default_str();
  import->add_option("--rejects", options.rejects,
                     "Where rejected rows go, with line and reason, as JSON lines (FILE.rejects)");
  import->add_option("--concurrency", options.concurrency, "Batches of 100 rows under way at once")
      ->check(CLI::Range(1, 4096))
      ->capture_default_str();
  import->add_option("--rate", options.rows_per_s, "Rows per second at most (as many as the cluster takes)")
      ->check(CLI::Range(uint64_t{1}, uint64_t{1'000'000'000}));
  import->add_option("--consistency", given->consistency, "How many replicas acknowledge each row")
      ->capture_default_str();
  import->add_flag("--json", options.json, "Print the outcome as one line of JSON, and no progress");
  add_cassandra_options(*import, given->copy);
  add_access_options(*import, options.access);
  import->footer(
      "Such as: asterism import shop.orders orders.csv --encoding windows-1252 --decimal , --dates dmy\n"
      "How the file is written is found in its first records, and said where it is no comma or no option asked for "
      "it.\n"
      "How far it is stands in FILE.asterism-import until it ends. A row that is sent twice is written once, also "
      "after --resume.\n"
      "Of two lines with the same key, the later one wins.\n"
      "Exit status: 0, 1 after an error, 2 for wrong usage.");
  import->callback([given, &chosen] { chosen = [given] { return run_import(*given); }; });
}

}  // namespace asterism
