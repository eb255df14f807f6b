// Values and rows as people read them.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "front/command/table_text.h"
#include "services/tables/language/type.h"

namespace asterism {

/// A value as cqlsh shows it, but for floating-point numbers, which have as many digits as tell them apart. Control
/// characters are written as escapes. `value` may be anything.
std::string format_value(const tables::DataType& type, BytesView value);

/// A value for a file of CSV: as CQL has it, and its timestamps in a form that cqlsh's COPY FROM reads too.
std::string csv_value(const tables::DataType& type, BytesView value);

}  // namespace asterism
