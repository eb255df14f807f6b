// Saved servers: contexts.json in $XDG_CONFIG_HOME/asterism, or else in ~/.config/asterism.
#pragma once

#include <map>
#include <string>

#include "front/command/server.h"

namespace asterism {

struct Contexts {
  std::map<std::string, Server> saved;  // by name
  std::string current;                  // a name in `saved`, or empty
};

/// Empty if there is no file, or this account cannot see it. Errors: corrupt, too_large, io.
Result<Contexts> read_contexts();

}  // namespace asterism
