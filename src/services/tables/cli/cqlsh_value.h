// Collections, tuples and user-defined types as cqlsh's COPY TO writes them: null fields are empty, dates and times
// have no quotes, and a field whose name is no identifier in Python is called field_N_.
#pragma once

#include "services/tables/language/type.h"

namespace asterism {

/// Errors: invalid_argument.
Result<Bytes> read_cqlsh_value(const tables::DataType& type, std::string_view text);

}  // namespace asterism
