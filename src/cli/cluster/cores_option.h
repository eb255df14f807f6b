// The option --cores, and how many cores a machine takes when it takes all.
#pragma once

#include <optional>

#include "front/command/command.h"

namespace asterism {

/// The usable cores of this machine, but at most cores_max, and no more than fit into half its memory with this budget
/// for each. At least 1.
uint32_t all_cores(uint32_t memory_mib);

/// Takes a number or "all".
void add_cores_option(CLI::App& command, std::optional<uint32_t>& cores, const char* help);

}  // namespace asterism
