// The commands about ledgers.
#pragma once

#include "front/command/command.h"

namespace asterism {

void add_chain(CLI::App& app, Chosen& chosen);
void add_proof(CLI::App& app, Chosen& chosen);
DemoPartKind ledgers_demo();

inline void add_ledgers_commands(CLI::App& app, Chosen& chosen, DemoParts& demo) {
  demo.push_back(ledgers_demo);
  add_chain(app, chosen);
  add_proof(app, chosen);
}

}  // namespace asterism
