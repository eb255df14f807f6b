// The checks that all readers of records apply.
#pragma once

#include "services/streams/types/value.h"

namespace asterism::streams {

/// Applies the column's limit to a parsed value, and puts the column's name before the message of any error.
SqlResult<Value> fit_to_column(const Column& column, SqlResult<Value> parsed);

std::unexpected<SqlError> null_in_column(const Column& column);

}  // namespace asterism::streams
