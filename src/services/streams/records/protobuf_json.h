// Converts Protocol Buffers messages to JSON, from which rows are read, and back. docs/services/streams/formats.md
// names the SQL types. The bytes begin with Confluent's indexes, which select one of the schema's messages.
#pragma once

#include "front/formats/protobuf_schema.h"
#include "services/streams/types/value.h"

namespace asterism::streams {

/// The bytes may be untrusted. Errors: invalid_binary_representation, program_limit_exceeded, and those of values out
/// of range.
SqlResult<std::string> json_of_protobuf(const ProtobufSchema& schema, BytesView bytes);

/// Writes the schema's first message. `jsonb` is canonical. A member goes to the field of its name, in any letter case.
/// Errors: datatype_mismatch, and those of values out of range.
SqlResult<Bytes> protobuf_of_json(const ProtobufSchema& schema, std::string_view jsonb);

/// Returns a .proto file whose message has a field for each column. Errors: invalid_name, feature_not_supported.
SqlResult<std::string> protobuf_schema_for(const Columns& columns);

/// Returns the columns of the first message, or of the message in its field `within`. Empty without such a message.
Columns columns_of_message(const ProtobufSchema& schema, const std::string& within);

}  // namespace asterism::streams
