// Reads a genesis.json, as geth's `init` does. Pure.
#pragma once

#include "services/ledgers/ethereum/command.h"

namespace asterism::ledgers {

struct ParsedGenesis {
  std::optional<uint64_t> chain_id;
  GenesisFile file;
};

/// Errors: invalid_argument.
Result<ParsedGenesis> parse_genesis(std::string_view text);

}  // namespace asterism::ledgers
