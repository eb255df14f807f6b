// asterism torrent: create, seed, get, list, show, stop, and the tracker's members and allow-list.
#pragma once

#include "front/command/command.h"

namespace asterism {

void add_swarms_commands(CLI::App& app, Chosen& chosen, DemoParts& demo);
DemoPartKind swarms_demo();

}  // namespace asterism
