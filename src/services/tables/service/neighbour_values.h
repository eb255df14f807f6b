// The values that other services' programs bind to markers.
#pragma once

#include "front/service/neighbours.h"
#include "services/tables/language/type.h"

namespace asterism::cql {

/// The serialized value. A string is read as TableAccess reads texts. A list is also a set, a tuple or a vector, and a
/// map a user-defined type. Errors: invalid_argument, also for a number that the type cannot hold; too_large.
Result<Bytes> datum_bytes(const tables::DataType& type, const TableAccess::Datum& datum);

}  // namespace asterism::cql
