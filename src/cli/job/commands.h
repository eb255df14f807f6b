// The commands about jobs.
#pragma once

#include "cli/commands.h"

namespace asterism {

void add_job_commands(CLI::App& app, Chosen& chosen, DemoParts& demo);
DemoPartKind jobs_demo();

}  // namespace asterism
