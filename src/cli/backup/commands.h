// The commands `backup` and `restore`.
#pragma once

#include "front/command/command.h"

namespace asterism {

void add_backup(CLI::App& app, Chosen& chosen);
void add_restore(CLI::App& app, Chosen& chosen);

}  // namespace asterism
