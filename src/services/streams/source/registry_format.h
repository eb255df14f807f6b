// Converts keys and values with a schema registry's header to JSON and back. Any one thread may use a RegistryFormat.
#pragma once

#include "front/formats/avro_schema.h"
#include "front/formats/protobuf_schema.h"
#include "front/service/schema_access.h"
#include "services/streams/catalog/catalog.pb.h"
#include "services/streams/types/value.h"

namespace asterism::streams {

/// Returns the registry's format for a source format, or none if its records have no such header.
std::optional<SchemaAccess::Format> registry_format_of(proto::Source::Format format);
/// Whether records of this format can be read only with their schemas.
bool needs_schemas(proto::Source::Format format);
/// "Avro", "JSON" or "Protobuf".
std::string_view title_of(SchemaAccess::Format format);

class RegistryFormat {
 public:
  /// Errors: invalid_parameter_value.
  static SqlResult<RegistryFormat> create(const SchemaAccess::Schema& schema);

  /// Converts bytes that begin with the header. `row_depth` and errors: as for json_of_avro() and json_of_protobuf().
  SqlResult<std::string> read(BytesView bytes, size_t row_depth) const;
  /// Encodes with the header. JSON is not checked against its schema. Errors: as avro_of_json(), protobuf_of_json().
  SqlResult<Bytes> write(std::string_view jsonb) const;

  /// Null unless the format is Avro.
  const AvroSchema* avro() const { return avro_ ? &*avro_ : nullptr; }

 private:
  Bytes header_;
  std::optional<AvroSchema> avro_;
  std::optional<ProtobufSchema> protobuf_;
};

}  // namespace asterism::streams
