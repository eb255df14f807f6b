// Any bytes as a value of Avro or Protobuf, as an envelope, as a written field and as a saved file. An input with a
// line end also begins with its own Avro schema.
#include "engine/base/assert.h"
#include "services/streams/records/avro_json.h"
#include "services/streams/records/envelopes.h"
#include "services/streams/records/protobuf_json.h"
#include "services/streams/records/saved_text.h"
#include "services/streams/records/written_fields.h"
#include "services/streams/types/jsonb.h"

using namespace asterism;
using namespace asterism::streams;

constexpr const char* all_types = R"(["null", "boolean", "int", "long", "float", "double", "string",
  {"type": "bytes", "logicalType": "decimal", "precision": 40, "scale": 3},
  {"type": "enum", "name": "E", "symbols": ["A", "B"]}, {"type": "fixed", "name": "F", "size": 2},
  {"type": "fixed", "name": "Z", "size": 0}, {"type": "record", "name": "Empty", "fields": []},
  {"type": "record", "name": "R", "fields": [{"name": "next", "aliases": ["then"], "type": ["null", "R", "E"]},
    {"name": "at", "type": {"type": "long", "logicalType": "timestamp-micros"}},
    {"name": "nulls", "type": {"type": "array", "items": "null"}}]},
  {"type": "array", "items": ["Empty", "Z", "R", {"type": "int", "logicalType": "date"}]},
  {"type": "map", "values": ["bytes", "R"]}])";

static void check_avro(const AvroSchema& types, BytesView bytes) {
  const auto json = json_of_avro(types, bytes, 1);
  if (!json) return ASSERT(check_text(json.error().message));
  const auto jsonb = parse_jsonb(*json);
  const auto written = jsonb ? avro_of_json(types, *jsonb) : jsonb;
  if (written) (void)json_of_avro(types, *written, 0);
}

constexpr const char* all_fields = R"(syntax = "proto3"; import "google/protobuf/timestamp.proto";
  import "google/protobuf/wrappers.proto"; import "confluent/type/decimal.proto"; import "google/type/date.proto";
  message M { enum E { A = 0; } M next = 1; repeated sint32 many = 2; map<int64, M> by = 3; uint64 big = 4; E e = 5;
    oneof one { float f = 6; bytes b = 7; } string s = 8; google.protobuf.Timestamp at = 9; repeated M all = 10;
    google.protobuf.BoolValue truth = 11; confluent.type.Decimal d = 12; google.type.Date day = 13; })";

static void check_protobuf(BytesView bytes) {
  static const ProtobufSchema schema = *ProtobufSchema::parse(std::vector<std::string>{all_fields}, {});
  const auto json = json_of_protobuf(schema, '\0' + Bytes(bytes));
  if (!json) ASSERT(check_text(json.error().message));
  const auto jsonb = parse_jsonb(json ? BytesView(*json) : bytes);
  const auto written = jsonb ? protobuf_of_json(schema, *jsonb) : jsonb;
  if (written) (void)json_of_protobuf(schema, *written);
  (void)json_of_protobuf(schema, bytes);
}

static void check_saved(BytesView bytes) {
  auto saved = SavedText::create(bytes.substr(0, SavedText::first_bytes), bytes.size() % 2 == 0);
  Bytes text;
  for (bool has_more = true; saved && (has_more || !bytes.empty()); text.clear()) {
    const Result<bool> decoded = saved->decode(bytes, text);
    if (!decoded) return;
    has_more = *decoded;
  }
  if (saved) (void)saved->finish(text);
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const BytesView input(reinterpret_cast<const char*>(data), size);
  static const auto known = *parse_avro_schema(std::vector<std::string>{all_types});
  check_avro(known, input);
  if (const auto own = parse_avro_schema(std::vector{std::string(input.substr(0, input.find('\n')))}))
    check_avro(*own, input.substr(input.find('\n') + 1));
  if (const auto jsonb = parse_jsonb(input)) {
    (void)avro_of_json(known, *jsonb);
    if (const auto payload = connect_payload(*jsonb)) (void)debezium_change(*payload);
  }
  FieldForms forms;
  for (const Type type : {Type::int4, Type::numeric, Type::date, Type::timestamp}) {
    forms.evidence.add(type, input);
    const auto value = parse_written(type, static_cast<TimeCount>(size % 7), forms, input);
    ASSERT(value || check_text(value.error().message));
  }
  check_protobuf(input);
  check_saved(input);
  return 0;
}
