// What of a plan earlier releases do not understand.
#pragma once

#include "services/streams/dataflow/plan.h"

namespace asterism::streams {

/// Whether it has arrays, op::Expand, op::Window, ordered aggregates, or calls with a time zone.
bool uses_analytics(const Plan& plan);
/// Whether it has the type time, or a function with Function::needs_level_19.
bool uses_everyday_sql(const Plan& plan);

}  // namespace asterism::streams
