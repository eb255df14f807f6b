// The command about SQL's views.
#pragma once

#include "cli/commands.h"

namespace asterism {

void add_sql_commands(CLI::App& app, Chosen& chosen, DemoParts& demo);
DemoPartKind streams_demo();

}  // namespace asterism
