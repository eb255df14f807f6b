// The commands about jobs.
#pragma once

#include "front/command/command.h"

namespace asterism {

void add_jobs_commands(CLI::App& app, Chosen& chosen, DemoParts& demo);
DemoPartKind jobs_demo();

}  // namespace asterism
