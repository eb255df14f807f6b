// Code shared by the subcommands of `topic` and `group`.
#pragma once

#include <CLI/CLI.hpp>

#include "front/command/command.h"
#include "front/command/run_task.h"
#include "services/log/cli/log_access.h"

namespace asterism {

/// `Options` is a LogAccessOptions with `json`; `run` gets them when the user chose the command.
template <class Options>
CLI::App* add_log_command(CLI::App& parent, Chosen& chosen, std::shared_ptr<Options> options, const char* name,
                          const char* help, Task<Status> (*run)(LogAccess&, const Options&)) {
  CLI::App* command = parent.add_subcommand(name, help);
  add_access_options(*command, *options);
  command->add_flag("--json", options->json, "Print lines of JSON");
  when_chosen(*command, chosen, [options, run]() -> Status {
    RealCore core;
    TRY(const auto log, LogAccess::open(core, *options));
    return run_task(core, run(*log, *options)).value_or(Status());
  });
  return command;
}

}  // namespace asterism
