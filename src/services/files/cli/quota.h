// The commands `fs count` and `fs quota`.
#pragma once

#include "front/command/command.h"

namespace asterism {

void add_quota(CLI::App& fs, Chosen& chosen);

}  // namespace asterism
