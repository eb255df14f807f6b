// The commands `backup`, `backup-schedule` and `restore`.
#pragma once

#include "front/command/command.h"

namespace asterism {

void add_backup(CLI::App& app, Chosen& chosen);
void add_backup_schedule(CLI::App& app, Chosen& chosen);
void add_restore(CLI::App& app, Chosen& chosen);

}  // namespace asterism
