// The statistics of data files: those that a write gives its file, and the files that a query can skip by them. Pure.
#pragma once

#include "services/streams/catalog/schema.h"
#include "services/streams/iceberg/manifests.h"
#include "services/streams/parquet/parquet.pb.h"

namespace asterism::streams::iceberg {

/// The outcome is that of a write of columns_to_write(). Errors: corrupt.
Result<DataFile> written_file(const Entry& table, std::string location, const parquet::wire::Outcome& outcome);

/// Whether no row of the file yields anything in the plan, not even an error. The plan is an Input::at_files.
bool excludes(const Plan& plan, const Entry& table, const DataFile& file);

}  // namespace asterism::streams::iceberg
