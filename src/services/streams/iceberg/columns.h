// Converts an Iceberg schema to the columns of a relation, and to the columns of a worker's job. Pure.
#pragma once

#include "services/streams/catalog/schema.h"
#include "services/streams/iceberg/manifests.h"
#include "services/streams/parquet/parquet.pb.h"

namespace asterism::streams::iceberg {

inline Home home_of(const Entry& table) { return {table.relation->owner, table.definition.source().path()}; }

/// Returns the request for new_metadata() for a table that SQL defines. The columns get the ids from 1 on, in order.
/// Errors: feature_not_supported, duplicate_column, and those of the options.
SqlResult<json::object> request_to_create(const Relation& table);
/// Returns the updates that set the options `names` as `table` has them, or reset them. Errors: those of the options.
SqlResult<json::array> updates_for_options(const Relation& table, const std::vector<std::string>& names);

/// Sets the definition's columns to the current schema's fields that SQL supports, plus the hidden _file and _pos. A
/// column keeps its SQL type and its default while its field keeps its type. Returns whether all earlier columns have
/// kept their positions and types, so that existing plans stay valid.
bool follow_schema(const Metadata& metadata, proto::Definition& table);
bool has_current_schema(const Metadata& metadata, const Entry& table);
/// The fields that follow_schema() leaves out, as "name (type)".
std::vector<std::string> lacking_columns(const Metadata& metadata);
/// Checks that SQL, views and compaction may write to the table: unpartitioned files with only SQL's columns must
/// preserve all its values. Errors: feature_not_supported, with the feature that makes the table read-only.
SqlStatus check_writable(const Metadata& metadata);

/// Returns the index of the hidden column _file (parquet::file_field_id). The column _pos follows it.
size_t place_of_file(const Entry& table);
/// Returns the columns for a write job. The table must have the metadata's current schema.
std::vector<parquet::wire::Column> columns_to_write(const Entry& table, const Metadata& metadata);

/// A query reads SQL's types. A rewrite reads the types that the files have, since jsonb would normalize a string.
enum class Reading : uint8_t { for_query, for_rewrite };
/// Returns a job with the columns for a scan of any of the table's files.
parquet::wire::Job scan_of(const Entry& table, const Metadata& metadata, Reading reading);
/// Adds to a result of scan_of() what the manifest and the delete files tell of this file.
parquet::wire::Job scan_of_file(parquet::wire::Job job, const Contents::File& file);

}  // namespace asterism::streams::iceberg
