// The statistics of data files: computes them for a written file, and uses them to skip files in a query. Pure.
#pragma once

#include "services/streams/catalog/schema.h"
#include "services/streams/iceberg/manifests.h"
#include "services/streams/parquet/parquet.pb.h"

namespace asterism::streams::iceberg {

/// Describes a new data file. `outcome` must come from a write with columns_to_write(). Errors: corrupt.
Result<DataFile> written_file(const Entry& table, std::string location, const parquet::wire::Outcome& outcome);

/// Whether the statistics prove that the file yields neither rows nor errors in `plan`, an Input::at_files.
bool excludes(const Plan& plan, const Entry& table, const DataFile& file);

}  // namespace asterism::streams::iceberg
