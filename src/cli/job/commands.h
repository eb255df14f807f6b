// The commands about jobs.
#pragma once

#include "cli/commands.h"

namespace asterism {

void add_job_commands(CLI::App& app, Chosen& chosen);

}  // namespace asterism
