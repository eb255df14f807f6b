// The command about applications.
#pragma once

#include "cli/commands.h"

namespace asterism {

void add_app_commands(CLI::App& app, Chosen& chosen, DemoParts& demo);
DemoPartKind applications_demo();

}  // namespace asterism
