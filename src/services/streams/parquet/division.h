// Divides a query into the part that runs where a relation's rows are, such as at its files, and the rest. Pure.
#pragma once

#include "services/streams/dataflow/plan.h"

namespace asterism::streams::parquet {

/// Pushes the maps that follow the input's scan down into its Input::at_files, together with a partial aggregation or a
/// top-N. The plan's result stays the same, however the table's rows are divided among runs of that part. Returns the
/// index of the aggregate after which an operator was inserted, if any.
std::optional<uint32_t> divide_at_files(Plan& plan, size_t input);

}  // namespace asterism::streams::parquet
