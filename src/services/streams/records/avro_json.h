// Avro's values as JSON, from which rows are read, and back. docs/services/streams/formats.md names the SQL types.
#pragma once

#include "services/streams/records/avro_types.h"

namespace asterism::streams {

/// Any bytes may be given. The fields of records that lie within `row_depth` others also appear under their aliases.
/// Errors: invalid_binary_representation, program_limit_exceeded, and those of values out of range.
SqlResult<std::string> json_of_avro(const AvroTypes& types, BytesView bytes, size_t row_depth);

/// `jsonb` is canonical. A member goes to the field of its name, in any letter case; a field without a value gets its
/// default. Errors: datatype_mismatch, program_limit_exceeded, and those of values out of range.
SqlResult<Bytes> avro_of_json(const AvroTypes& types, std::string_view jsonb);

/// A record with a field for each column. Errors: invalid_name.
SqlResult<std::string> avro_schema_for(const Columns& columns);

}  // namespace asterism::streams
