// asterism torrent: create, seed, get, list, show, stop, and the tracker's members and allow-list.
#pragma once

#include "cli/commands.h"

namespace asterism {

void add_torrent_commands(CLI::App& app, Chosen& chosen, DemoParts& demo);
DemoPartKind swarms_demo();

}  // namespace asterism
