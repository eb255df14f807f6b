// Checks the requirements and applies the updates of a commit, as Iceberg's REST catalog defines them. Pure.
#pragma once

#include "services/streams/iceberg/metadata.h"

namespace asterism::streams::iceberg {

/// Checks the requirements against an existing table. Errors: serialization_failure, invalid_parameter_value.
SqlStatus check_requirements(const Metadata& metadata, const json::array& requirements);

/// The caller checks the result by check_metadata(). Errors: serialization_failure (a snapshot was made for an earlier
/// version), invalid_parameter_value, feature_not_supported.
SqlResult<Metadata> updated(Metadata metadata, const json::array& updates, int64_t now_ms);

}  // namespace asterism::streams::iceberg
