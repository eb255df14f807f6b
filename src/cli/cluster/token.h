// Making, listing and revoking join tokens: asterism node token.
#pragma once

#include "front/command/command.h"

namespace asterism {

/// The text of a new token of the cluster in the folder, for so many machines and the default time.
Result<std::string> make_join_token(const std::string& data, uint32_t uses);

void add_token_command(CLI::App& node, Chosen& chosen);

}  // namespace asterism
