// CQL's varint as an integer of GMP.
#pragma once

#include <gmpxx.h>

#include "base/bytes.h"

namespace asterism::datastore {

/// Empty is zero.
mpz_class varint_to_integer(BytesView varint);

/// In the shortest form.
Bytes varint_from_integer(const mpz_class& number);

}  // namespace asterism::datastore
