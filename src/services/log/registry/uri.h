// Resolves the URIs in JSON Schema's `$id` and `$ref`. Pure.
#pragma once

#include <string>

namespace asterism::log::registry {

/// Resolves `reference` against `base` as in RFC 3986, and drops the fragment. The base may be relative, or empty.
std::string resolve_uri(std::string_view base, std::string_view reference);

}  // namespace asterism::log::registry
