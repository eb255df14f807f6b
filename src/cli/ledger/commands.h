// The commands about ledgers.
#pragma once

#include "cli/commands.h"

namespace asterism {

void add_chain(CLI::App& app, Chosen& chosen);
void add_proof(CLI::App& app, Chosen& chosen);

inline void add_ledger_commands(CLI::App& app, Chosen& chosen) {
  add_chain(app, chosen);
  add_proof(app, chosen);
}

}  // namespace asterism
