// CQL's varint as an integer of GMP.
#pragma once

#include <gmpxx.h>

#include "engine/base/bytes.h"

namespace asterism::tables {

/// Empty is zero.
mpz_class varint_to_integer(BytesView varint);

/// In the shortest form.
Bytes varint_from_integer(const mpz_class& number);

}  // namespace asterism::tables
