// Infers the columns of a table that declares none from its file or its schema. Pure.
#pragma once

#include "front/service/schema_access.h"
#include "services/streams/catalog/schema.h"
#include "services/streams/types/error.h"

namespace asterism::streams {

// Column names are lowercased, unless two would then be the same. Errors of all functions: invalid_table_definition.

/// Checks and lowercases the names, and drops the columns that have no name.
SqlResult<Columns> with_usable_names(Columns columns);
/// Infers the columns from `sample`, which is the file's beginning, or the whole file if `is_whole`. Columns named by a
/// header are texts, because no sample shows what later rows hold.
SqlResult<Columns> columns_of_file(const proto::Source& source, BytesView sample, bool is_whole);
/// Returns the columns of an Avro or Protobuf schema.
SqlResult<Columns> columns_of_schema(const proto::Source& source, const SchemaAccess::Schema& schema);

/// Takes the only record of a JSON file. If the record has none of the columns and wraps an array of objects, returns a
/// message that says so.
std::optional<std::string> wrapped_rows_in(BytesView record, const Columns& columns);

}  // namespace asterism::streams
