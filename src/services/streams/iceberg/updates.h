// The requirements and updates of a commit, in the words of Iceberg's REST catalog. Pure.
#pragma once

#include "services/streams/iceberg/metadata.h"

namespace asterism::streams::iceberg {

/// For a table that exists. Errors: serialization_failure, invalid_parameter_value.
SqlStatus check_requirements(const Metadata& metadata, const json::array& requirements);

/// The caller checks the result by check_metadata(). Errors: serialization_failure (a snapshot was made for an earlier
/// version), invalid_parameter_value, feature_not_supported.
SqlResult<Metadata> updated(Metadata metadata, const json::array& updates, int64_t now_ms);

}  // namespace asterism::streams::iceberg
