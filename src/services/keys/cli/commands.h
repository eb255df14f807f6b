// The command about Redis's keys.
#pragma once

#include "front/command/command.h"

namespace asterism {

void add_keys_commands(CLI::App& app, Chosen& chosen, DemoParts& demo);
DemoPartKind keys_demo();

}  // namespace asterism
