// Hashes and encodings for Lua's module `crypto`.
#pragma once

#include "services/applications/lua/sandbox.h"

namespace asterism::applications::lua {

/// Their arguments are strings, which helpers.lua checks.
std::vector<Sandbox::Function> crypto_functions();

}  // namespace asterism::applications::lua
