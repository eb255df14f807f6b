// The command about content that is found by its hash.
#pragma once

#include "front/command/command.h"

namespace asterism {

void add_content_commands(CLI::App& app, Chosen& chosen, DemoParts& demo);
DemoPartKind content_demo();

}  // namespace asterism
