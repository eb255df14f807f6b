// The command about SQL's views.
#pragma once

#include "front/command/command.h"

namespace asterism {

void add_streams_commands(CLI::App& app, Chosen& chosen, DemoParts& demo);
DemoPartKind streams_demo();

}  // namespace asterism
