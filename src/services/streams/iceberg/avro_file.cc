#include "services/streams/iceberg/avro_file.h"

#include "engine/base/decompressor.h"
#include "engine/base/hash.h"
#include "services/streams/records/avro_json.h"
#include "services/streams/types/jsonb.h"

namespace asterism::streams::iceberg {

namespace {

constexpr std::string_view avro_magic = "Obj\x01";
constexpr size_t sync_bytes = 16, avro_block_bytes_wanted = 64 << 10;

std::unexpected<SqlError> damaged_avro() { return sql_error(sqlstate::data_corrupted, "it is no intact Avro file"); }

std::unexpected<SqlError> avro_too_large() {
  return sql_error(sqlstate::program_limit_exceeded, "it has more than {} MiB", avro_file_bytes_max >> 20);
}

/// Avro's long, for counts and lengths. A negative one fails the reader.
uint64_t read_count(ByteReader& in) {
  const uint64_t zigzag = in.varint();
  if (zigzag % 2 != 0) in.fail();
  return in.failed() ? 0 : zigzag / 2;
}

void append_count(uint64_t count, Bytes& out) { ByteWriter(out).varint(2 * count); }

void append_counted(BytesView bytes, Bytes& out) {
  append_count(bytes.size(), out);
  out += bytes;
}

std::map<BytesView, BytesView> read_header(ByteReader& in) {
  constexpr size_t header_entries_max = 1000;
  std::map<BytesView, BytesView> header;
  while (const uint64_t zigzag = in.varint()) {
    // A negative count is followed by the block's size.
    if (zigzag % 2 != 0) (void)read_count(in);
    for (uint64_t left = zigzag / 2 + zigzag % 2; left > 0 && !in.failed(); --left) {
      const BytesView key = in.raw(read_count(in));
      header[key] = in.raw(read_count(in));
      if (header.size() > header_entries_max) in.fail();
    }
  }
  return header;
}

SqlResult<Bytes> inflated(BytesView packed, size_t bytes_max) {
  Result<Bytes> plain = decompress_stream(Decompressor::Format::deflate, packed, bytes_max);
  if (!plain) return plain.error().code == ErrorCode::too_large ? avro_too_large() : damaged_avro();
  return std::move(*plain);
}

/// A block does not tell where its records end, so it is read as one value of `array_type`.
SqlStatus read_avro_block(const AvroSchema& array_type, uint64_t count, BytesView records,
                          const std::function<SqlStatus(const json::object&)>& take) {
  if (count == 0) return {};
  Bytes array;
  append_count(count, array);
  array += records;
  append_count(0, array);
  const SqlResult<std::string> text = json_of_avro(array_type, array, 0);
  if (!text) return sql_error(sqlstate::data_corrupted, "{}", text.error().message);
  json::error_code error;
  const json::value parsed = json::parse(*text, error);
  if (error) return damaged_avro();
  for (const json::value& record : parsed.get_array()) {
    if (!record.is_object()) return damaged_avro();
    TRY_STATUS(take(record.get_object()));
  }
  return {};
}

}  // namespace

SqlStatus read_avro_file(BytesView file, const std::function<SqlStatus(const json::object&)>& take) {
  ByteReader in(file);
  if (in.raw(avro_magic.size()) != avro_magic) return damaged_avro();
  std::map<BytesView, BytesView> header = read_header(in);
  const BytesView sync = in.raw(sync_bytes), codec = header["avro.codec"];
  if (in.failed() || !check_text(codec) || !check_text(header["avro.schema"])) return damaged_avro();
  if (!codec.empty() && codec != "null" && codec != "deflate")
    return sql_error(sqlstate::feature_not_supported, "Avro's codec {:.20} is not supported", codec);
  const std::string array_schema = fmt::format(R"({{"type": "array", "items": {}}})", header["avro.schema"]);
  const auto schema = AvroSchema::parse({&array_schema, 1});
  if (!schema || schema->types[schema->root].kind != AvroSchema::Kind::array) return damaged_avro();
  for (size_t bytes_left = avro_file_bytes_max; !in.at_end();) {
    const uint64_t count = read_count(in);
    const BytesView packed = in.raw(read_count(in));
    if (in.raw(sync_bytes) != sync) return damaged_avro();
    TRY(const Bytes records, codec == "deflate" ? inflated(packed, bytes_left) : Bytes(packed));
    if (records.size() > bytes_left) return avro_too_large();
    if (count > records.size()) return damaged_avro();
    bytes_left -= records.size();
    TRY_STATUS(read_avro_block(*schema, count, records, take));
  }
  return {};
}

SqlResult<Bytes> write_avro_file(std::string_view schema, std::map<std::string, std::string> header, size_t count,
                                 const std::function<json::object(size_t)>& record) {
  header["avro.codec"] = "null";
  TRY(const AvroSchema parsed, parse_avro_schema({&(header["avro.schema"] = schema), 1}));
  Bytes file(avro_magic);
  append_count(header.size(), file);
  for (const auto& [key, value] : header) {
    append_counted(key, file);
    append_counted(value, file);
  }
  append_count(0, file);
  const Bytes sync = fmt::format("{:016x}", xxh3(file));
  file += sync;
  for (size_t place = 0; place < count;) {
    const size_t first = place;
    Bytes block;
    while (place < count && block.size() < avro_block_bytes_wanted) {
      TRY(const std::string jsonb, parse_jsonb(json::serialize(record(place++))));
      TRY(const Bytes encoded, avro_of_json(parsed, jsonb));
      block += encoded;
    }
    append_count(place - first, file);
    append_counted(block, file);
    file += sync;
  }
  if (file.size() > avro_file_bytes_max) return avro_too_large();
  return file;
}

std::string json_of_bytes(BytesView bytes) { return "\\x" + to_hex(bytes); }

Bytes bytes_member(const json::object& object, std::string_view name) {
  const std::string text = exact_text_member(object, name);
  Bytes bytes;
  return text.starts_with("\\x") && from_hex(std::string_view(text).substr(2), bytes) ? bytes : Bytes();
}

}  // namespace asterism::streams::iceberg
