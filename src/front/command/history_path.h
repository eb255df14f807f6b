// Where the prompts keep what was typed.
#pragma once

#include <string>

namespace asterism {

/// The file of this name in the user's state folder, which it creates. Empty where there is no home.
std::string history_path(const std::string& name);

}  // namespace asterism
