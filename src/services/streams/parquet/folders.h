// Columns in the names of folders, as in /sales/day=2027-01-03/1.parquet. Pure.
#pragma once

#include "services/streams/source/files.h"

namespace asterism::streams::parquet {

/// Returns the columns that the first file's folders name. A column is a bigint or a date if all its values are, and
/// else a text.
Columns folder_columns(std::string_view table_path, const FileListing& listing);

struct FolderValues {
  std::vector<uint32_t> columns;  // the indexes of the columns that the file's folders name
  Row row;                        // a row of the table; the other columns are null
};
/// Errors: those of parse_text() and fit().
SqlResult<FolderValues> folder_values(std::string_view table_path, std::string_view file_path, const Columns& columns);

/// Whether the values fail a condition of the plan, which is an Input::at_files.
bool excludes(const Plan& plan, const FolderValues& values);

}  // namespace asterism::streams::parquet
