// Patterns with wildcards, as policies and CORS rules have them. Pure.
#pragma once

#include <optional>
#include <string_view>

namespace asterism::policy {

struct Wildcards {
  char any = '*';             // stands for any bytes
  std::optional<char> one{};  // stands for one byte
};

/// Takes time in proportion to the product of both sizes at worst.
bool matches_pattern(std::string_view pattern, std::string_view text, Wildcards wildcards = {});

}  // namespace asterism::policy
