#include <CLI/CLI.hpp>

#include "cli/commands.h"
#include "engine/runtime/real/programs.h"

namespace asterism {

void add_worker(CLI::App& app, Chosen& chosen) {
  CLI::App* command = app.add_subcommand("worker", "Run users' programs for the node that started this process");
  command->group("");
  when_chosen(*command, chosen, run_program_worker);
}

}  // namespace asterism
