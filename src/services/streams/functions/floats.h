// The range errors of floating-point results. Private to this folder.
#pragma once

#include <cmath>

#include "services/streams/types/value.h"

namespace asterism::streams {

/// Which extreme results the operands explain. Any other is an overflow or an underflow.
struct FloatExtremes {
  bool allows_infinity = false;
  bool allows_zero = true;
};

/// Rounds the result to its type.
inline SqlResult<Value> checked_float(Type type, double result, FloatExtremes extremes) {
  if (type == Type::float4) result = static_cast<float>(result);
  if (std::isinf(result) && !extremes.allows_infinity)
    return sql_error(sqlstate::numeric_value_out_of_range, "value out of range: overflow");
  if (result == 0 && !extremes.allows_zero)
    return sql_error(sqlstate::numeric_value_out_of_range, "value out of range: underflow");
  return result;
}

}  // namespace asterism::streams
