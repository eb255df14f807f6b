// sum, avg and the variances. Their sums are exact, so a result does not depend on the order of the changes.
#pragma once

#include "services/streams/dataflow/accumulator.h"

namespace asterism::streams {

/// result_type() accepts the kind and the type.
std::unique_ptr<Accumulator> make_sum(op::Aggregate::Call::Kind kind, Type argument);

}  // namespace asterism::streams
