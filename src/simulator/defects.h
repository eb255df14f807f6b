// The planted bugs of the engine and of all services.
#pragma once

#include <optional>
#include <vector>

#include "engine/base/defects.h"

namespace asterism {

std::vector<Defect> all_defects();
std::optional<Defect> find_defect(std::string_view name);

}  // namespace asterism
