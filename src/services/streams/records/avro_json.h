// Avro's values as JSON, from which rows are read, and back. docs/services/streams/formats.md names the SQL types.
#pragma once

#include "front/formats/avro_schema.h"
#include "services/streams/types/value.h"

namespace asterism::streams {

/// As AvroSchema::parse(). Errors: invalid_parameter_value.
SqlResult<AvroSchema> parse_avro_schema(std::span<const std::string> texts);

/// Any bytes may be given. The fields of records that lie within `row_depth` others also appear under their aliases.
/// Errors: invalid_binary_representation, program_limit_exceeded, and those of values out of range.
SqlResult<std::string> json_of_avro(const AvroSchema& schema, BytesView bytes, size_t row_depth);

/// `jsonb` is canonical. A member goes to the field of its name, in any letter case; a field without a value gets its
/// default. Errors: datatype_mismatch, program_limit_exceeded, and those of values out of range.
SqlResult<Bytes> avro_of_json(const AvroSchema& schema, std::string_view jsonb);

/// A record with a field for each column. Errors: invalid_name.
SqlResult<std::string> avro_schema_for(const Columns& columns);

}  // namespace asterism::streams
