// Messages are read field by field. libprotobuf's DynamicMessage would take the memory of all fields for an empty
// message, and recurses over a schema's types without a bound.
#include "services/streams/records/protobuf_json.h"

#include <google/protobuf/descriptor.h>

#include <bit>
#include <cmath>
#include <map>

#include "engine/base/ascii.h"
#include "engine/base/civil_date.h"
#include "engine/base/parse_as.h"
#include "engine/base/proto_fields.h"
#include "services/streams/records/logical_values.h"
#include "services/streams/types/array.h"
#include "services/streams/types/formats.h"
#include "services/streams/types/jsonb.h"

namespace asterism::streams {

namespace {

using PbField = google::protobuf::FieldDescriptor;
using PbMessage = google::protobuf::Descriptor;

/// Messages that stand for one value.
enum class KnownMessage : uint8_t { none, timestamp, duration, date, decimal, wrapper };

struct WireValue {
  uint64_t field = 0;
  WireType wire = WireType::varint;
  uint64_t bits = 0;
  BytesView bytes{};
};
using WireValues = std::vector<WireValue>;

WireType wire_of(const PbField& field) {
  const PbField::Type type = field.type();
  if (type == PbField::TYPE_DOUBLE || type == PbField::TYPE_FIXED64 || type == PbField::TYPE_SFIXED64)
    return WireType::fixed64;
  if (type == PbField::TYPE_FLOAT || type == PbField::TYPE_FIXED32 || type == PbField::TYPE_SFIXED32)
    return WireType::fixed32;
  return field.cpp_type() == PbField::CPPTYPE_STRING || field.message_type() != nullptr ? WireType::sized
                                                                                        : WireType::varint;
}

bool is_zigzag(const PbField& field) {
  return field.type() == PbField::TYPE_SINT32 || field.type() == PbField::TYPE_SINT64;
}

KnownMessage known_as(const PbMessage& message) {
  const std::string& name = message.full_name();
  if (name == "google.protobuf.Timestamp") return KnownMessage::timestamp;
  if (name == "google.protobuf.Duration") return KnownMessage::duration;
  if (name == "google.type.Date") return KnownMessage::date;
  if (name == "confluent.type.Decimal") return KnownMessage::decimal;
  const bool wraps = message.file()->name() == "google/protobuf/wrappers.proto" && message.field_count() == 1 &&
                     message.field(0)->message_type() == nullptr;
  return wraps ? KnownMessage::wrapper : KnownMessage::none;
}

Type sql_type_of_field(const PbField& field) {
  if (field.type() == PbField::TYPE_BYTES) return Type::bytea;
  if (const PbMessage* message = field.message_type()) {
    // By KnownMessage.
    constexpr Type types[] = {Type::jsonb, Type::timestamptz, Type::interval, Type::date, Type::numeric};
    const KnownMessage known = known_as(*message);
    return known == KnownMessage::wrapper ? sql_type_of_field(*message->field(0)) : types[std::to_underlying(known)];
  }
  // By CppType, which begins with 1.
  constexpr Type types[] = {Type::int4,   Type::int8,    Type::int8, Type::numeric, Type::float8,
                            Type::float4, Type::boolean, Type::text, Type::text};
  return types[field.cpp_type() - 1];
}

std::unexpected<SqlError> malformed_message() {
  return sql_error(sqlstate::invalid_binary_representation, "the Protobuf message is malformed");
}

/// Of a message, which each of the parts adds to.
SqlResult<WireValues> values_in(std::span<const WireValue> parts) {
  WireValues values;
  for (const WireValue& part : parts) {
    ProtoReader field(part.bytes);
    while (field.next()) {
      if (field.number() == 0) return malformed_message();
      values.push_back({.field = field.number(), .wire = field.type(), .bits = field.value(), .bytes = field.bytes()});
    }
    if (field.failed()) return malformed_message();
  }
  return values;
}

class ProtobufPrinter {
 public:
  /// Names and absent fields are in the schema, so a short message can have a long text.
  explicit ProtobufPrinter(size_t bytes) : bytes_max_(std::min(value_bytes_max, (64 << 10) + 250 * bytes)) {}

  SqlStatus print_message(const PbMessage& message, std::span<const WireValue> parts, size_t depth) {
    if (depth >= jsonb_depth_max / 2)
      return sql_error(sqlstate::program_limit_exceeded, "the Protobuf message nests too deeply");
    TRY(const WireValues values, values_in(parts));
    const KnownMessage known = known_as(message);
    if (known != KnownMessage::none && known != KnownMessage::wrapper) return print_known(known, values);
    TRY(const std::vector<WireValues> fields, by_field(message, values));
    if (known == KnownMessage::wrapper) return print_one(*message.field(0), fields[0], depth);
    if (message.map_key() != nullptr) return print_entry(message, fields, depth);
    out += '{';
    for (int i = 0; i < message.field_count(); ++i) {
      if (i > 0) out += ',';
      append_json_string(message.field(i)->name(), out);
      out += ':';
      TRY_STATUS(print_field(*message.field(i), fields[static_cast<size_t>(i)], depth));
    }
    out += '}';
    return {};
  }

  std::string out;

 private:
  /// It leaves out unknown fields, and those of a oneof that a later one has replaced.
  static SqlResult<std::vector<WireValues>> by_field(const PbMessage& message, const WireValues& values) {
    std::vector<WireValues> fields(static_cast<size_t>(message.field_count()));
    std::map<const void*, size_t> chosen;
    for (const WireValue& value : values) {
      const PbField* field =
          value.field <= INT32_MAX ? message.FindFieldByNumber(static_cast<int>(value.field)) : nullptr;
      if (field == nullptr) continue;
      const auto place = static_cast<size_t>(field->index());
      const bool is_packed = field->is_packable() && value.wire == WireType::sized;
      if (value.wire != wire_of(*field) && !is_packed) return malformed_message();
      if (const void* oneof = field->real_containing_oneof()) {
        const size_t before = std::exchange(chosen.try_emplace(oneof, place).first->second, place);
        if (before != place) fields[before].clear();
      }
      if (!is_packed) fields[place].push_back(value);
      for (ProtoReader packed(value.bytes); is_packed && !packed.at_end();) {
        if (!packed.next_value(wire_of(*field))) return malformed_message();
        fields[place].push_back({.field = value.field, .wire = packed.type(), .bits = packed.value()});
      }
    }
    return fields;
  }

  SqlStatus print_field(const PbField& field, std::span<const WireValue> values, size_t depth) {
    if (out.size() > bytes_max_) return too_long();
    if (!field.is_repeated() && values.empty() && field.has_presence() && !field.has_default_value()) {
      out += "null";
      return {};
    }
    if (!field.is_repeated()) return print_one(field, values, depth);
    out += field.is_map() ? '{' : '[';
    for (const WireValue& value : values) {
      if (out.size() > bytes_max_) return too_long();
      if (&value != values.data()) out += ',';
      TRY_STATUS(print_one(field, {&value, 1}, depth));
    }
    out += field.is_map() ? '}' : ']';
    return {};
  }

  std::unexpected<SqlError> too_long() const {
    return sql_error(sqlstate::program_limit_exceeded, "the Protobuf message has more than {} bytes as JSON",
                     bytes_max_);
  }

  SqlStatus print_entry(const PbMessage& entry, const std::vector<WireValues>& fields, size_t depth) {
    const bool is_quoted = entry.map_key()->cpp_type() == PbField::CPPTYPE_STRING;
    if (!is_quoted) out += '"';
    TRY_STATUS(print_one(*entry.map_key(), fields[0], depth));
    out += is_quoted ? ":" : "\":";
    return print_one(*entry.map_value(), fields[1], depth);
  }

  /// Of a scalar's values the last one counts, and without any its default.
  SqlStatus print_one(const PbField& field, std::span<const WireValue> values, size_t depth) {
    if (field.message_type() != nullptr) return print_message(*field.message_type(), values, depth + 1);
    const Type type = sql_type_of_field(field);
    const Value value = values.empty() ? default_of(field) : value_of(field, values.back());
    const auto* real = std::get_if<double>(&value);
    (real != nullptr && std::isfinite(*real) ? append_text : append_json)(type, value, out);
    return {};
  }

  static Value unsigned_value(uint64_t bits) { return *Numeric::parse(std::to_string(bits)); }

  static Value default_of(const PbField& field) {
    switch (field.cpp_type()) {
      case PbField::CPPTYPE_INT32:
        return int64_t{field.default_value_int32()};
      case PbField::CPPTYPE_INT64:
        return int64_t{field.default_value_int64()};
      case PbField::CPPTYPE_UINT32:
        return int64_t{field.default_value_uint32()};
      case PbField::CPPTYPE_UINT64:
        return unsigned_value(field.default_value_uint64());
      case PbField::CPPTYPE_DOUBLE:
        return field.default_value_double();
      case PbField::CPPTYPE_FLOAT:
        return double{field.default_value_float()};
      case PbField::CPPTYPE_BOOL:
        return field.default_value_bool();
      case PbField::CPPTYPE_ENUM:
        return field.default_value_enum()->name();
      default:
        return field.default_value_string();
    }
  }

  static Value value_of(const PbField& field, const WireValue& value) {
    const auto narrow = static_cast<uint32_t>(value.bits);
    switch (field.cpp_type()) {
      case PbField::CPPTYPE_INT32:
        return is_zigzag(field) ? from_zigzag(narrow) : int64_t{static_cast<int32_t>(narrow)};
      case PbField::CPPTYPE_INT64:
        return is_zigzag(field) ? from_zigzag(value.bits) : static_cast<int64_t>(value.bits);
      case PbField::CPPTYPE_UINT32:
        return int64_t{narrow};
      case PbField::CPPTYPE_UINT64:
        return unsigned_value(value.bits);
      case PbField::CPPTYPE_DOUBLE:
        return std::bit_cast<double>(value.bits);
      case PbField::CPPTYPE_FLOAT:
        return double{std::bit_cast<float>(narrow)};
      case PbField::CPPTYPE_BOOL:
        return value.bits != 0;
      case PbField::CPPTYPE_ENUM: {
        const auto* named = field.enum_type()->FindValueByNumber(static_cast<int32_t>(narrow));
        return named != nullptr ? named->name() : std::to_string(static_cast<int32_t>(narrow));
      }
      default:
        return std::string(value.bytes);
    }
  }

  SqlStatus print_known(KnownMessage known, const WireValues& values) {
    std::array<WireValue, 4> fields{};
    for (const WireValue& value : values)
      if (value.field < fields.size()) fields[value.field] = value;
    const auto int32_at = [&](size_t field) { return static_cast<int32_t>(fields[field].bits); };
    if (known == KnownMessage::decimal) return append_decimal(fields[1].bytes, int32_at(3), out);
    if (known == KnownMessage::date) {
      out += fmt::format(R"("{:04}-{:02}-{:02}")", int32_at(1), int32_at(2), int32_at(3));
      return {};
    }
    const __int128 microseconds = __int128{static_cast<int64_t>(fields[1].bits)} * 1'000'000 + int32_at(2) / 1000;
    if (microseconds != static_cast<int64_t>(microseconds))
      return sql_error(sqlstate::datetime_field_overflow, "a time of the Protobuf message is out of range");
    const LogicalType type = known == KnownMessage::timestamp ? LogicalType::timestamp_us : LogicalType::duration_us;
    return append_logical_integer(type, static_cast<int64_t>(microseconds), out);
  }

  const size_t bytes_max_;
};

void write_wire_value(const WireValue& value, Bytes& bytes) {
  ByteWriter out(bytes);
  write_tag(out, value.field, value.wire);
  if (value.wire == WireType::varint) out.varint(value.bits);
  if (value.wire == WireType::sized) out.sized(value.bytes);
  if (value.wire == WireType::fixed64) out.u64_le(value.bits);
  if (value.wire == WireType::fixed32) out.u32_le(static_cast<uint32_t>(value.bits));
}

std::unexpected<SqlError> unfit_for_field(const PbField& field, std::string_view json) {
  return sql_error(sqlstate::datatype_mismatch, "{} does not fit the Protobuf field {}", excerpt_of(json),
                   field.full_name());
}

/// Of a field that is no message and no string.
SqlResult<uint64_t> bits_for(const PbField& field, const std::string& text) {
  if (field.cpp_type() == PbField::CPPTYPE_ENUM) {
    if (const auto* named = field.enum_type()->FindValueByName(text)) return static_cast<uint64_t>(named->number());
    return unfit_for_field(field, text);
  }
  const Type type = sql_type_of_field(field);
  if (type == Type::numeric) {
    if (const auto bits = parse_as<uint64_t>(text)) return *bits;
    return unfit_for_field(field, text);
  }
  TRY(const Value value, parse_text(type, text));
  if (type == Type::boolean) return uint64_t{std::get<bool>(value)};
  if (type == Type::float8) return std::bit_cast<uint64_t>(std::get<double>(value));
  if (type == Type::float4) return std::bit_cast<uint32_t>(static_cast<float>(std::get<double>(value)));
  const int64_t integer = std::get<int64_t>(value);
  if (field.cpp_type() == PbField::CPPTYPE_UINT32 && !std::in_range<uint32_t>(integer))
    return unfit_for_field(field, text);
  return is_zigzag(field) ? to_zigzag(integer) : static_cast<uint64_t>(integer);
}

SqlResult<Bytes> known_message_for(KnownMessage known, const std::string& text) {
  Bytes bytes;
  const auto add = [&](uint64_t field, int64_t number) {
    write_wire_value({.field = field, .bits = static_cast<uint64_t>(number)}, bytes);
  };
  if (known == KnownMessage::decimal) {
    TRY(const Numeric number, Numeric::parse(text));
    const int scale = number.is_nan() ? 0 : number.scale();
    TRY(const Bytes digits, decimal_bytes_of(number, 0, scale, 0));
    write_wire_value({.field = 1, .wire = WireType::sized, .bytes = digits}, bytes);
    add(3, scale);
  } else if (known == KnownMessage::date) {
    TRY(const int64_t days, logical_integer_of(LogicalType::date, text));
    if (days < -719'162 || days > 2'932'896)
      return sql_error(sqlstate::datetime_field_overflow, "a date of Protobuf lies in the years 1 to 9999");
    const CivilDate date = civil_date(days);
    add(1, date.year);
    add(2, date.month);
    add(3, date.day);
  } else {
    const bool is_span = known == KnownMessage::duration;
    TRY(const int64_t count, logical_integer_of(is_span ? LogicalType::duration_us : LogicalType::timestamp_us, text));
    // The nanoseconds of a timestamp count forwards, also before 1970.
    const int64_t seconds = count / 1'000'000 - (!is_span && count % 1'000'000 < 0);
    add(1, seconds);
    add(2, (count - seconds * 1'000'000) * 1000);
  }
  return bytes;
}

class ProtobufFiller {
 public:
  SqlResult<Bytes> message_for(const PbMessage& message, std::string_view json);

 private:
  SqlStatus write_field(const PbField& field, std::string_view json, Bytes& out);
  SqlStatus write_one(const PbField& field, std::string_view json, Bytes& out);

  /// So that a large message costs its size once for a row, however often that has it.
  std::map<const PbMessage*, std::vector<const PbField*>> required_;
};

SqlStatus ProtobufFiller::write_one(const PbField& field, std::string_view json, Bytes& out) {
  if (json == "null") return unfit_for_field(field, json);
  const std::string text = json.starts_with('"') ? json_string_value(json) : std::string(json);
  WireValue value{.field = static_cast<uint64_t>(field.number()), .wire = wire_of(field)};
  Bytes bytes;
  if (const PbMessage* message = field.message_type(); message == nullptr && value.wire != WireType::sized) {
    TRY(value.bits, bits_for(field, text));
  } else if (message == nullptr) {
    TRY(Value parsed, parse_text(sql_type_of_field(field), text));
    bytes = std::get<std::string>(std::move(parsed));
  } else if (known_as(*message) == KnownMessage::wrapper) {
    TRY_STATUS(write_one(*message->field(0), json, bytes));
  } else if (known_as(*message) != KnownMessage::none) {
    TRY(bytes, known_message_for(known_as(*message), text));
  } else {
    if (!json.starts_with('{')) return unfit_for_field(field, json);
    TRY(bytes, message_for(*message, json));
  }
  value.bytes = bytes;
  write_wire_value(value, out);
  return {};
}

SqlStatus ProtobufFiller::write_field(const PbField& field, std::string_view json, Bytes& out) {
  if (!field.is_repeated()) return write_one(field, json, out);
  if (!json.starts_with(field.is_map() ? '{' : '[')) return unfit_for_field(field, json);
  for (JsonItems items(json); const std::optional<JsonItem> item = items.next();) {
    if (!field.is_map()) {
      TRY_STATUS(write_one(field, item->value, out));
      continue;
    }
    Bytes entry;
    TRY_STATUS(write_one(*field.message_type()->map_key(), item->key, entry));
    TRY_STATUS(write_one(*field.message_type()->map_value(), item->value, entry));
    write_wire_value({.field = static_cast<uint64_t>(field.number()), .wire = WireType::sized, .bytes = entry}, out);
  }
  return {};
}

SqlResult<Bytes> ProtobufFiller::message_for(const PbMessage& message, std::string_view json) {
  // In the order of their numbers, as all serializers write them: equal keys then reach the same partition.
  std::map<int, std::pair<const PbField*, std::string_view>> given;
  std::map<const void*, const PbField*> chosen;
  for (JsonItems items(json); const std::optional<JsonItem> item = items.next();) {
    if (item->value == "null") continue;
    const std::string name = json_string_value(item->key);
    const PbField* field = message.FindFieldByName(name);
    if (field == nullptr) field = message.FindFieldByLowercaseName(folded(name));
    if (field == nullptr)
      return sql_error(sqlstate::datatype_mismatch, "the Protobuf message {} has no field \"{}\"", message.full_name(),
                       excerpt_of(name));
    const auto* oneof = field->real_containing_oneof();
    if (oneof != nullptr && !chosen.try_emplace(oneof, field).second)
      return sql_error(sqlstate::datatype_mismatch, "only one field of {} may have a value", oneof->full_name());
    given[field->number()] = {field, item->value};
  }
  const auto [required, is_new] = required_.try_emplace(&message);
  for (int i = 0; is_new && i < message.field_count(); ++i)
    if (message.field(i)->is_required()) required->second.push_back(message.field(i));
  for (const PbField* field : required->second)
    if (!given.contains(field->number())) return unfit_for_field(*field, "null");
  Bytes bytes;
  for (const auto& [number, each] : given) TRY_STATUS(write_field(*each.first, each.second, bytes));
  return bytes;
}

/// Empty for jsonb.
std::string_view protobuf_type_for(Type type) {
  if (type == Type::boolean) return "bool";
  if (is_integer(type)) return type == Type::int8 ? "int64" : "int32";
  if (is_float(type)) return type == Type::float8 ? "double" : "float";
  if (type == Type::bytea) return "bytes";
  if (type == Type::timestamptz) return "google.protobuf.Timestamp";
  return type == Type::jsonb ? "" : "string";
}

}  // namespace

SqlResult<std::string> json_of_protobuf(const ProtobufSchema& schema, BytesView bytes) {
  ByteReader in(bytes);
  // No index stands for the first message.
  const int64_t count = from_zigzag(in.varint());
  const PbMessage* message = nullptr;
  for (int64_t level = 0; level < std::max<int64_t>(count, 1); ++level) {
    const int64_t index = count == 0 ? 0 : from_zigzag(in.varint());
    const int choices = message == nullptr ? schema.file().message_type_count() : message->nested_type_count();
    if (in.failed() || count < 0 || index < 0 || index >= choices)
      return sql_error(sqlstate::invalid_binary_representation, "the record names no message of its Protobuf schema");
    const auto place = static_cast<int>(index);
    message = message == nullptr ? schema.file().message_type(place) : message->nested_type(place);
  }
  ProtobufPrinter printer(bytes.size());
  const WireValue whole{.bytes = in.rest()};
  TRY_STATUS(printer.print_message(*message, {&whole, 1}, 0));
  return std::move(printer.out);
}

SqlResult<Bytes> protobuf_of_json(const ProtobufSchema& schema, std::string_view jsonb) {
  if (schema.file().message_type_count() == 0 || !jsonb.starts_with('{'))
    return sql_error(sqlstate::datatype_mismatch, "{} does not fit the Protobuf schema", excerpt_of(jsonb));
  TRY(const Bytes bytes, ProtobufFiller().message_for(*schema.file().message_type(0), jsonb));
  return '\0' + bytes;
}

SqlResult<std::string> protobuf_schema_for(const Columns& columns) {
  std::string fields;
  for (size_t place = 0; place < columns.size(); ++place) {
    const Column& column = columns[place];
    if (!is_avro_name(column.name))
      return sql_error(sqlstate::invalid_name, "column \"{}\" needs a name of letters, digits and _ for Protobuf",
                       column.name);
    const std::string_view type = protobuf_type_for(element_of(column.type));
    if (type.empty())
      return sql_error(sqlstate::feature_not_supported,
                       "column \"{}\" is jsonb, so the topic's subject needs a Protobuf schema first", column.name);
    fields += fmt::format("  {} {} {} = {};\n", is_array(column.type) ? "repeated" : "optional", type, column.name,
                          place + 1);
  }
  const char* imports = fields.contains(" google.") ? "import \"google/protobuf/timestamp.proto\";\n" : "";
  return fmt::format("syntax = \"proto3\";\n{}message Row {{\n{}}}\n", imports, fields);
}

Columns columns_of_message(const ProtobufSchema& schema, const std::string& within) {
  const PbMessage* message = schema.file().message_type_count() > 0 ? schema.file().message_type(0) : nullptr;
  if (message != nullptr && !within.empty()) {
    const PbField* field = message->FindFieldByName(within);
    message = field != nullptr ? field->message_type() : nullptr;
  }
  Columns columns;
  for (int i = 0; message != nullptr && i < message->field_count(); ++i) {
    const PbField& field = *message->field(i);
    columns.push_back({.name = field.name(), .type = field.is_repeated() ? Type::jsonb : sql_type_of_field(field)});
  }
  return columns;
}

}  // namespace asterism::streams
