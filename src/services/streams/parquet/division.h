// Divides a query into what runs where a relation's rows are, such as at its files, and the rest. Pure.
#pragma once

#include "services/streams/dataflow/plan.h"

namespace asterism::streams::parquet {

/// Moves the maps behind the input's scan to its Input::at_files, and with them partial groups or the first rows of an
/// order. The plan's result stays the same, however the table's rows are divided among runs of that part. Returns the
/// place of the aggregate behind which it has inserted an operator, if any.
std::optional<uint32_t> divide_at_files(Plan& plan, size_t input);

}  // namespace asterism::streams::parquet
