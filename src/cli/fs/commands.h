// The commands about files.
#pragma once

#include "cli/commands.h"

namespace asterism {

void add_fs(CLI::App& app, Chosen& chosen);
void add_mount(CLI::App& app, Chosen& chosen);
DemoPartKind files_demo();

inline void add_files_commands(CLI::App& app, Chosen& chosen, DemoParts& demo) {
  demo.push_back(files_demo);
  add_fs(app, chosen);
  add_mount(app, chosen);
}

}  // namespace asterism
