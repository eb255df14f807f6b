// Whether two Avro schemas are the same but for where their named types are defined. Pure.
#pragma once

#include <span>
#include <string>

#include "engine/base/result.h"

namespace asterism::log::registry {

/// The schema's root and each named type that it uses, one a line, in which other types appear only by name. It is the
/// same for a schema with references and for one that has these written out. `texts` are as for AvroSchema::parse().
/// Errors: invalid_argument.
Result<std::string> flat_definitions(std::span<const std::string> texts);

}  // namespace asterism::log::registry
