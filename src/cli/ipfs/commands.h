// The command about content that is found by its hash.
#pragma once

#include "cli/commands.h"

namespace asterism {

void add_ipfs_commands(CLI::App& app, Chosen& chosen, DemoParts& demo);
DemoPartKind content_demo();

}  // namespace asterism
