// The commands about files.
#pragma once

#include "front/command/command.h"

namespace asterism {

void add_fs(CLI::App& app, Chosen& chosen);
void add_mount(CLI::App& app, Chosen& chosen);
DemoPartKind files_demo();

void add_files_commands(CLI::App& app, Chosen& chosen, DemoParts& demo);

}  // namespace asterism
