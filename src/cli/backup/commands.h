// The command `backup`. `restore` is among the commands of tables, since it also takes snapshots.
#pragma once

#include "cli/commands.h"

namespace asterism {

void add_backup(CLI::App& app, Chosen& chosen);

}  // namespace asterism
