// The addresses in JSON Schema's `$id` and `$ref`. Pure.
#pragma once

#include <string>

namespace asterism::log::registry {

/// As RFC 3986 resolves a reference, but without its fragment. The base may be relative, or empty.
std::string resolve_uri(std::string_view base, std::string_view reference);

}  // namespace asterism::log::registry
