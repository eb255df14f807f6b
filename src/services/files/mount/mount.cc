// asterism mount: the cluster's files in a folder of this machine, until Ctrl-C.
#include <CLI/CLI.hpp>
#include <csignal>

#include "engine/runtime/real/files.h"
#include "engine/runtime/real/process.h"
#include "front/command/cluster_folder.h"
#include "front/command/output.h"
#include "front/command/run_task.h"
#include "services/files/cli/commands.h"
#include "services/files/mount/session.h"

namespace asterism {
namespace {

struct MountOptions {
  std::string folder;
  std::string data = default_data_folder;
  std::string user = environment("HADOOP_USER_NAME").value_or(environment("USER").value_or("root"));
  bool json = false;
};

void tell_mounted(const MountOptions& options, const std::string& folder) {
  print_line(options.json ? JsonLine().text("event", "mounted").text("folder", folder).str()
                          : fmt::format("The cluster's files are in {}. Ctrl-C unmounts it.", printable(folder)));
}

Status check_mount_point(const std::string& folder) {
  const auto names = list_folder(folder);
  if (!names && !file_exists(folder) && names.error().code == ErrorCode::not_found)
    return fail(ErrorCode::not_found, "the folder {0} does not exist: make it with mkdir -p {0}", folder);
  if (!names) return fail(ErrorCode::io, "{} is no folder that can be mounted: {}", folder, names.error().message);
  if (!names->empty())
    print_error(fmt::format("warning: {} is not empty: its files are hidden until it is unmounted", printable(folder)));
  return {};
}

Status run(const MountOptions& options) {
  RealCore core;
  TRY(const std::string folder, absolute_path(options.folder));
  TRY_STATUS(check_mount_point(folder));
  TRY(const auto nodes, NodeFiles::open(core, options.data, options.user));
  TRY(std::ignore, run_task(core, nodes->find("/")).value());
  OpenFiles files(core, *nodes);
  Requests requests(core, *nodes, files);
  bool ended = false;
  core.on_signals({SIGINT, SIGTERM, SIGHUP}, [&](int) { ended = true; });
  TRY(auto session, MountSession::begin(core, requests, folder, [&] { ended = true; }));
  tell_mounted(options, folder);
  while (!ended) core.run_until([&] { return ended; }, 24h);
  const Status kept = run_task(core, files.flush_all()).value();
  session.reset();
  TRY_STATUS(kept);
  return files.check_nothing_lost();
}

}  // namespace

void add_mount(CLI::App& app, Chosen& chosen) {
  auto options = std::make_shared<MountOptions>();
  CLI::App* mount = app.add_subcommand("mount", "Show the files of the cluster in a folder, until Ctrl-C");
  mount->footer(
      "Programs use the files there like any others.\n\n"
      "  mkdir files\n"
      "  asterism mount files");
  mount->add_option("folder", options->folder, "An empty folder")->required();
  add_data_option(*mount, options->data);
  mount->add_option("--user", options->user, "In whose name")->capture_default_str();
  mount->add_flag("--json", options->json, "Print lines of JSON");
  when_chosen(*mount, chosen, [options] { return run(*options); });
}

}  // namespace asterism
