// Whether two Avro schemas are the same but for where their named types are defined. Pure.
#pragma once

#include <span>
#include <string>

#include "engine/base/result.h"

namespace asterism::log::registry {

/// Returns the schema's root and each named type that it uses, one per line, with other types given only by name. The
/// result is the same whether a schema references its types or defines them inline. `texts` are as for
/// AvroSchema::parse(). Errors: invalid_argument.
Result<std::string> flat_definitions(std::span<const std::string> texts);

}  // namespace asterism::log::registry
