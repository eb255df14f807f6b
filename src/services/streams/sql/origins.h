// Follows the columns that have a ColumnOrigin through a plan, and finds where they would compare otherwise than in
// their source: an enum is read as text, whose order is not that of its labels. Pure.
#pragma once

#include <functional>

#include "services/streams/sql/catalog.h"

namespace asterism::streams::sql {

struct TracedPlan {
  Origins origins{};  // the origins of the result's columns
  /// The error feature_not_supported for the first use of a column that may give another answer than its source would.
  SqlStatus comparisons{};
};

/// `origins_of` is called for each input that reads rows. `order` sorts the result.
TracedPlan trace_origins(const Plan& plan, std::span<const SortKey> order,
                         const std::function<Origins(RelationId)>& origins_of);
/// Returns TracedPlan::comparisons for expressions over a row with these origins.
SqlStatus check_comparisons(std::span<const Expression> expressions, const Origins& row);

/// A cast from text to text and COLLATE compute nothing, so these marks represent them in a plan for the trace. After a
/// cast a text keeps only its collation, and after COLLATE it compares by its bytes.
Expression cast_mark(Expression text);
Expression collation_mark(Expression text);

}  // namespace asterism::streams::sql
