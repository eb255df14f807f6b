// One step of each operator that computes something. Errors are those of run_step().
#pragma once

#include "services/streams/dataflow/step.h"

namespace asterism::streams {

/// `movable` is empty, or is the source's changes, whose values may then be moved away.
SqlStatus step_map(const op::Map& map, const OperatorSource& source, std::span<Change> movable, OperatorStep step);
SqlStatus step_join(const op::Join& join, const OperatorSource& left, const OperatorSource& right, OperatorStep step);
SqlStatus step_aggregate(const op::Aggregate& aggregate, const OperatorSource& source, OperatorStep step);
SqlStatus step_top(const op::Top& top, const OperatorSource& source, OperatorStep step);
SqlStatus step_expand(const op::Expand& expand, const OperatorSource& source, OperatorStep step);
SqlStatus step_window(const op::Window& window, const OperatorSource& source, OperatorStep step);
/// For an aggregate that has an ordered call.
SqlStatus step_ordered_aggregate(const op::Aggregate& aggregate, const OperatorSource& source, OperatorStep step);

/// What a group of an aggregate yields: nothing, a row, or an error for its keys.
struct GroupOutcome {
  int64_t weight = 0;
  Row row{};
  std::optional<SqlError> error{};
};
/// Retracts `before` and yields `after`, unless they are the same.
SqlStatus replace_outcome(GroupOutcome before, GroupOutcome after, std::span<const Type> key_types,
                          OperatorOutput& output);

}  // namespace asterism::streams
