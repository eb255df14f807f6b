// The options of the tables of topics and files. Pure.
#pragma once

#include "services/streams/catalog/catalog.pb.h"
#include "services/streams/sql/catalog.h"

namespace asterism::streams {

/// Errors of both: invalid_parameter_value, undefined_column, duplicate_column, feature_not_supported.
SqlResult<proto::Source> topic_source(const Relation& table);
SqlResult<proto::Source> file_source(const Relation& table);
/// For a sink that has its target and its key. The schemas are left to the caller.
SqlStatus read_sink_formats(const Relation& view, proto::Sink& sink);

/// Hidden columns of a topic, which a stored table may lack. They stand before the topic_columns(), which are always
/// the last.
inline constexpr std::string_view headers_column = "_headers", op_column = "_op", before_column = "_before";
/// Gives a new table those of these columns whose names are free, and the column of a watermark.
void add_hidden_columns(const proto::Source& source, Relation& table);

std::optional<size_t> hidden_place(const Relation& table, std::string_view name);
Columns declared_columns(const Relation& table);

}  // namespace asterism::streams
