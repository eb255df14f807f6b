// DISTINCT within an aggregate call.
#pragma once

#include "services/streams/dataflow/accumulator.h"

namespace asterism::streams {

/// Turns one step's changes of a call's arguments in one group into the changes of their distinct values.
class DistinctValues {
 public:
  DistinctValues(op::Aggregate::Call::Kind kind, Type type, const Least::Place& place);

  /// Called once. The result points to the arguments' values and into this object.
  SqlResult<WeightedValues> changes_for(const WeightedValues& arguments);

 private:
  SqlStatus change_copies(const Bytes& entry, const WeightedValues& equal);
  /// The least spelling stands for the value: sum(DISTINCT x) has its scale.
  SqlStatus change_spellings(const Bytes& entry, const WeightedValues& equal);
  SqlStatus yield_spelling(const Least& spellings, int64_t weight);

  op::Aggregate::Call::Kind kind_;
  Type type_;
  Least::Place place_;
  std::vector<Row> decoded_;
  WeightedValues changes_;
};

}  // namespace asterism::streams
