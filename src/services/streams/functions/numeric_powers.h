// Logarithms and powers of numerics, with the scales and errors of PostgreSQL 15. Private to this folder.
#pragma once

#include "services/streams/types/numeric.h"

namespace asterism::streams {

SqlResult<Numeric> exponential(const Numeric& exponent);
SqlResult<Numeric> natural_logarithm(const Numeric& number);
SqlResult<Numeric> logarithm(const Numeric& base, const Numeric& number);
SqlResult<Numeric> power(const Numeric& base, const Numeric& exponent);

/// The domains, which floats share. A sign is -1, 0 or 1.
SqlStatus check_logarithm(int sign);
SqlStatus check_power(int base_sign, int exponent_sign, bool is_exponent_whole);

}  // namespace asterism::streams
