// Gives the plan of a materialized view what lets it forget: filters by now(), joins by spans of time, and closings.
#pragma once

#include "services/streams/sql/context.h"

namespace asterism::streams::sql {

/// By the option `emit`. Errors: invalid_parameter_value.
SqlResult<bool> emits_at_close(const Relation& view);

/// Takes an optimized plan, and shares its operators. It uses the context's graph, which must be empty. Errors:
/// feature_not_supported, statement_too_complex.
SqlResult<Plan> plan_with_time(Context& context, Plan plan);

}  // namespace asterism::streams::sql
