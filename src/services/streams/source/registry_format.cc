#include "services/streams/source/registry_format.h"

#include "services/streams/records/avro_json.h"
#include "services/streams/records/protobuf_json.h"

namespace asterism::streams {

std::optional<SchemaAccess::Format> registry_format_of(proto::Source::Format format) {
  if (format == proto::Source::AVRO) return SchemaAccess::Format::avro;
  if (format == proto::Source::PROTOBUF) return SchemaAccess::Format::protobuf;
  if (format == proto::Source::JSON_SCHEMA) return SchemaAccess::Format::json;
  return std::nullopt;
}

bool needs_schemas(proto::Source::Format format) {
  return format == proto::Source::AVRO || format == proto::Source::PROTOBUF;
}

std::string_view title_of(SchemaAccess::Format format) {
  constexpr std::string_view titles[] = {"Avro", "JSON", "Protobuf"};
  return titles[std::to_underlying(format)];
}

SqlResult<RegistryFormat> RegistryFormat::create(const SchemaAccess::Schema& schema) {
  RegistryFormat format;
  ByteWriter out(format.header_);
  out.u8(0);
  out.u32_be(static_cast<uint32_t>(schema.id));
  if (schema.format == SchemaAccess::Format::avro) {
    TRY(format.avro_, parse_avro_schema(schema.texts));
  } else if (schema.format == SchemaAccess::Format::protobuf) {
    Result<ProtobufSchema> parsed = ProtobufSchema::parse(schema.texts, schema.names);
    if (!parsed)
      return sql_error(sqlstate::invalid_parameter_value, "schema {}: {}", schema.id, parsed.error().message);
    format.protobuf_ = std::move(*parsed);
  }
  return format;
}

SqlResult<std::string> RegistryFormat::read(BytesView bytes, size_t row_depth) const {
  bytes.remove_prefix(header_.size());
  if (avro_) return json_of_avro(*avro_, bytes, row_depth);
  if (protobuf_) return json_of_protobuf(*protobuf_, bytes);
  return std::string(bytes);
}

SqlResult<Bytes> RegistryFormat::write(std::string_view jsonb) const {
  if (!avro_ && !protobuf_) return Bytes(header_).append(jsonb);
  TRY(const Bytes bytes, avro_ ? avro_of_json(*avro_, jsonb) : protobuf_of_json(*protobuf_, jsonb));
  return header_ + bytes;
}

}  // namespace asterism::streams
