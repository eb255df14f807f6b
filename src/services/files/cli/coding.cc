#include "services/files/cli/coding.h"

#include <CLI/CLI.hpp>
#include <boost/json.hpp>

#include "front/command/ask_nodes.h"
#include "front/command/output.h"
#include "front/command/printable.h"
#include "front/command/progress_bar.h"
#include "front/command/route_client.h"
#include "front/command/run_task.h"

namespace asterism {

namespace {

struct CodingOptions {
  std::string data = default_data_folder;
  std::string path;
  bool on = false, off = false, json = false;
};

std::string describe_coding(const boost::json::object& found) {
  const auto bytes = [&](const char* name) { return byte_words(static_cast<uint64_t>(integer_member(found, name))); };
  std::string setting = "is kept in copies";
  if (found.at("coded") == true)
    setting = found.contains("refusal") ? "is to be coded, but " + text_member(found, "refusal")
                                        : "is coded " + text_member(found, "layout");
  return fmt::format("{} {}\n{} of {} are coded, {} wait to be converted, and all take {} on disk",
                     printable(text_member(found, "path")), setting, bytes("coded_bytes"), bytes("bytes"),
                     bytes("waiting_bytes"), bytes("stored_bytes"));
}

Task<Status> await_survey(RouteClient& routes, const CodingOptions& options) {
  RouteCall call{.path = "/files/coding", .body = {{"path", options.path}}, .repeatable = true, .patience = 60s};
  if (options.on || options.off) call.body["coded"] = options.on;
  ProgressBar bar(!options.json);
  while (true) {
    CO_TRY(boost::json::object found, co_await routes.call(call));
    if (found["done"] == true) {
      bar.clear();
      found.erase("done");
      found.erase("survey");
      print_line(options.json ? boost::json::serialize(found) : describe_coding(found));
      co_return Status();
    }
    if (!options.json && !bar.shown() && !call.body.contains("survey"))
      print_line(fmt::format("waiting until all files below {} were looked at", printable(options.path)));
    call.body["survey"] = found["survey"];
    bar.show(-1, with_commas(static_cast<uint64_t>(integer_member(found, "files"))) + " files were looked at");
  }
}

}  // namespace

void add_coding_command(CLI::App& fs, Chosen& chosen) {
  const auto options = std::make_shared<CodingOptions>();
  CLI::App* command = fs.add_subcommand("coding", "Show or set the erasure coding of a directory or bucket");
  command->footer("  asterism fs coding /archive --on\n  asterism fs coding s3://vault");
  command->add_option("path", options->path, "From / on, or s3://BUCKET")->required();
  CLI::Option* on = command->add_flag("--on", options->on, "Code its files: half the disk, and less redundancy");
  command->add_flag("--off", options->off, "Keep copies again, also in all directories below it")->excludes(on);
  add_data_option(*command, options->data);
  command->add_flag("--json", options->json, "Print lines of JSON");
  when_chosen(*command, chosen, [options]() -> Status {
    RealCore core;
    TRY(RouteClient routes, RouteClient::open(core, options->data, {.absent = "the nodes serve no files"}));
    return run_task(core, await_survey(routes, *options)).value_or(Status());
  });
}

}  // namespace asterism
