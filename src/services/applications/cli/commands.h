// The command about applications.
#pragma once

#include "front/command/command.h"

namespace asterism {

void add_applications_commands(CLI::App& app, Chosen& chosen, DemoParts& demo);
DemoPartKind applications_demo();

}  // namespace asterism
