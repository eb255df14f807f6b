// Regular expressions that clients send, in RE2's syntax.
#pragma once

#include <functional>
#include <string>

#include "engine/base/result.h"

namespace asterism::log {

inline constexpr size_t pattern_bytes_max = 4'096;
/// Of a compiled pattern. Matching takes at most this many steps for each character of a name.
inline constexpr int pattern_instructions_max = 5'000;

/// Whether a whole name matches. It takes linear time.
using NamePattern = std::function<bool(const std::string& name)>;

/// Errors: invalid_argument.
Result<NamePattern> compile_pattern(const std::string& pattern);

}  // namespace asterism::log
