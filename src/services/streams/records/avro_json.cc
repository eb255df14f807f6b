#include "services/streams/records/avro_json.h"

#include <bit>
#include <boost/json/serialize.hpp>
#include <cmath>
#include <map>

#include "engine/base/contains.h"
#include "services/streams/records/logical_values.h"
#include "services/streams/types/array.h"
#include "services/streams/types/formats.h"
#include "services/streams/types/jsonb.h"

namespace asterism::streams {

namespace {

/// Of values within values, unions included.
constexpr size_t avro_depth_max = 200;

/// Reads a value and prints it. After a failure it reads zeros, which end all loops.
class AvroPrinter {
 public:
  using Kind = AvroSchema::Kind;

  /// Names and symbols are in the schema, so a short value can have a long text.
  AvroPrinter(const AvroSchema& schema, size_t row_depth, BytesView bytes)
      : schema_(schema),
        row_depth_(row_depth),
        bytes_max_(std::min(value_bytes_max, (16 << 10) + 250 * bytes.size())),
        in_(bytes) {}

  SqlResult<std::string> run() {
    const SqlStatus printed = print(schema_.root, 0, 0);
    if (printed && !in_.at_end()) reject("has bytes behind its end");
    if (in_.failed()) return sql_error(sqlstate::invalid_binary_representation, "the Avro value {}", reason_);
    TRY_STATUS(printed);
    return std::move(out_);
  }

 private:
  void reject(std::string_view reason) {
    if (!in_.failed()) reason_ = reason;
    in_.fail();
  }

  int64_t take_long(int64_t least = INT64_MIN, int64_t most = INT64_MAX) {
    const int64_t value = from_zigzag(in_.varint());
    if (value < least || value > most) reject("has a number outside its range");
    return in_.failed() ? 0 : value;
  }

  int64_t take_int() { return take_long(INT32_MIN, INT32_MAX); }
  BytesView take_bytes() { return in_.raw(static_cast<uint64_t>(take_long(0))); }

  SqlStatus check_size(size_t bytes) const {
    if (bytes <= bytes_max_) return {};
    return sql_error(sqlstate::program_limit_exceeded, "the Avro value has more than {} bytes as JSON", bytes_max_);
  }

  /// The value lies within `depth` others, of which `records` are records.
  SqlStatus print(uint32_t place, size_t depth, size_t records) {
    const AvroSchema::Type& type = schema_.types[place];
    if (depth > avro_depth_max) reject("is nested too deeply");
    if (in_.failed()) return {};
    TRY_STATUS(check_size(out_.size()));
    if (type.kind == Kind::record) return print_record(type, depth + 1, records);
    if (type.kind == Kind::array || type.kind == Kind::map) return print_items(type, depth + 1);
    if (type.kind == Kind::bytes || type.kind == Kind::string || type.kind == Kind::fixed) return print_bytes(type);
    if (type.kind == Kind::int32 || type.kind == Kind::int64)
      return append_logical_integer(type.logical, type.kind == Kind::int32 ? take_int() : take_long(), out_);
    if (type.kind != Kind::choice) {
      print_scalar(type);
      return {};
    }
    const auto branch = static_cast<size_t>(take_long(0, std::ssize(type.parts) - 1));
    return in_.failed() ? SqlStatus() : print(type.parts[branch], depth + 1, records);
  }

  void print_scalar(const AvroSchema::Type& type) {
    if (type.kind == Kind::null) return append_json(Type::text, Null(), out_);
    if (type.kind == Kind::enumeration) {
      const auto symbol = static_cast<size_t>(take_long(0, std::ssize(type.symbols) - 1));
      if (!in_.failed()) append_json_string(type.symbols[symbol], out_);
      return;
    }
    if (type.kind == Kind::boolean) {
      const uint8_t truth = in_.u8();
      if (truth > 1) reject("has a boolean that is neither 0 nor 1");
      return append_json(Type::boolean, truth != 0, out_);
    }
    const bool is_narrow = type.kind == Kind::float32;
    const double real = is_narrow ? double{std::bit_cast<float>(in_.u32_le())} : std::bit_cast<double>(in_.u64_le());
    (std::isfinite(real) ? append_text : append_json)(is_narrow ? Type::float4 : Type::float8, real, out_);
  }

  SqlStatus print_bytes(const AvroSchema::Type& type) {
    const BytesView bytes = type.kind == Kind::fixed ? in_.raw(type.size) : take_bytes();
    if (type.logical == LogicalType::decimal) return append_decimal(bytes, type.scale, out_);
    if (type.logical == LogicalType::json) {
      TRY(const std::string jsonb, parse_jsonb(bytes));
      out_ += jsonb;
    } else if (type.kind == Kind::string) {
      append_json_string(bytes, out_);
    } else {
      append_json(type.logical == LogicalType::uuid ? Type::uuid : Type::bytea, Bytes(bytes), out_);
    }
    return {};
  }

  void close(char bracket) {
    if (out_.ends_with(',')) out_.pop_back();
    out_ += bracket;
  }

  /// Items come in blocks. A negative count is followed by the block's size.
  SqlStatus print_items(const AvroSchema::Type& type, size_t depth) {
    out_ += type.kind == Kind::map ? '{' : '[';
    while (int64_t count = take_long(-INT32_MAX, INT32_MAX)) {
      if (count < 0) take_long();
      for (count = std::abs(count); count > 0 && !in_.failed(); --count) {
        if (type.kind == Kind::map) {
          append_json_string(take_bytes(), out_);
          out_ += ':';
        }
        TRY_STATUS(print(type.parts[0], depth, row_depth_ + 1));
        out_ += ',';
      }
    }
    close(type.kind == Kind::map ? '}' : ']');
    return {};
  }

  SqlStatus print_record(const AvroSchema::Type& type, size_t depth, size_t records) {
    const auto has = [&](size_t field, Kind kind) { return schema_.types[type.fields[field].type].kind == kind; };
    if (type.logical == LogicalType::scaled_decimal && type.fields.size() == 2 && has(0, Kind::int32) &&
        has(1, Kind::bytes)) {
      const int64_t scale = take_int();
      return append_decimal(take_bytes(), scale, out_);
    }
    out_ += '{';
    const size_t first_member = out_.size();
    std::string aliased;  // the members once more, under their aliases
    for (size_t i = 0; i < type.fields.size() && !in_.failed(); ++i) {
      append_json_string(type.fields[i].name, out_);
      const size_t behind_name = out_.size();
      out_ += ':';
      TRY_STATUS(print(type.fields[i].type, depth, records + 1));
      out_ += ',';
      if (records != row_depth_) continue;
      for (const std::string& alias : type.fields[i].aliases) {
        append_json_string(alias, aliased);
        aliased.append(out_, behind_name);
        TRY_STATUS(check_size(aliased.size()));
      }
    }
    // Of duplicate members the last counts, so an alias hides no field.
    if (!aliased.empty()) out_.insert(first_member, aliased);
    close('}');
    return aliased.empty() ? SqlStatus() : check_size(out_.size());
  }

  const AvroSchema& schema_;
  const size_t row_depth_, bytes_max_;
  ByteReader in_;
  std::string_view reason_ = "ends early";
  std::string out_;
};

class AvroFiller {
 public:
  using Kind = AvroSchema::Kind;
  struct Given {
    std::string_view json;
    size_t depth = 0;
    bool is_default = false;  // bytes are then written as characters
  };

  AvroFiller(const AvroSchema& schema, size_t json_bytes) : schema_(schema), work_left_(500'000 + 16 * json_bytes) {}

  /// Appends the value to `out`, or a part of it if it fails.
  SqlStatus fill(uint32_t place, Given given, Bytes& out) {
    const AvroSchema::Type& type = schema_.types[place];
    const uint64_t work = 1 + type.fields.size() + type.size / 32 + given.json.size() / 64;
    if (++given.depth > avro_depth_max || work > work_left_)
      return sql_error(sqlstate::program_limit_exceeded, "the row is too complex for its Avro schema");
    work_left_ -= work;
    if (type.kind == Kind::choice) return fill_union(type, given, out);
    const JsonKind kind = json_kind_of(given.json);
    if ((kind == JsonKind::null) != (type.kind == Kind::null)) return unfit(type, given);
    if (type.kind == Kind::null) return {};
    if (type.kind == Kind::record) return kind == JsonKind::object ? fill_record(type, given, out) : unfit(type, given);
    if (type.kind == Kind::array || type.kind == Kind::map) return fill_items(type, given, out);
    const bool is_string = kind == JsonKind::string && (type.logical != LogicalType::json || given.is_default);
    const std::string text = is_string ? json_string_value(given.json) : std::string(given.json);
    if (type.kind == Kind::bytes || type.kind == Kind::string || type.kind == Kind::fixed)
      return fill_bytes(type, given, text, out);
    return fill_scalar(type, given, text, out);
  }

 private:
  static std::unexpected<SqlError> unfit(const AvroSchema::Type& type, const Given& given) {
    return sql_error(sqlstate::datatype_mismatch, "{} does not fit Avro's {}", excerpt_of(given.json), type.title());
  }

  SqlStatus fill_union(const AvroSchema::Type& type, const Given& given, Bytes& out) {
    SqlStatus filled = unfit(type, given);
    const size_t begin = out.size();
    // Those that take more values and keep less of them come later.
    constexpr Kind lossy[] = {Kind::float64, Kind::float32, Kind::string};
    for (const Kind turn : {Kind::null, lossy[0], lossy[1], lossy[2]}) {
      for (size_t i = 0; i < type.parts.size(); ++i) {
        const Kind kind = schema_.types[type.parts[i]].kind;
        if ((kind == Kind::null) != (given.json == "null")) continue;
        const bool is_lossy = contains(lossy, kind) && !(kind == Kind::string && given.json.starts_with('"'));
        if (turn != (is_lossy ? kind : Kind::null)) continue;
        out.resize(begin);
        append_long(static_cast<int64_t>(i), out);
        filled = fill(type.parts[i], given, out);
        if (filled || filled.error().state == sqlstate::program_limit_exceeded) return filled;
      }
    }
    return filled;
  }

  SqlStatus fill_field(const AvroSchema::Field& field, Given given, Bytes& out) {
    const std::vector<AvroSchema::Type>& all = schema_.types;
    const auto is_null_type = [&](uint32_t place) { return all[place].kind == Kind::null; };
    const bool takes_null =
        all[field.type].kind == Kind::choice && std::ranges::any_of(all[field.type].parts, is_null_type);
    std::string fallback;
    if (field.fallback && (given.json.empty() || (given.json == "null" && !takes_null))) {
      TRY(fallback, parse_jsonb(boost::json::serialize(*field.fallback)));
      given = {.json = fallback, .depth = given.depth, .is_default = true};
    }
    if (given.json.empty()) given.json = "null";
    SqlStatus filled = fill(field.type, given, out);
    if (!filled) filled.error().message.insert(0, fmt::format("field \"{}\": ", excerpt_of(field.name)));
    return filled;
  }

  SqlStatus fill_record(const AvroSchema::Type& type, const Given& given, Bytes& out) {
    std::map<std::string, std::string_view> members;
    for (JsonItems items(given.json); const std::optional<JsonItem> item = items.next();)
      members[json_string_value(item->key)] = item->value;
    std::vector<std::string_view> values(type.fields.size());
    for (const bool is_exact : {true, false}) {
      for (size_t i = 0; i < values.size(); ++i) {
        if (!values[i].empty()) continue;
        const auto member = members.extract(is_exact ? type.fields[i].name : folded(type.fields[i].name));
        if (!member.empty()) values[i] = member.mapped();
      }
    }
    for (const auto& [name, json] : members)
      if (json != "null")
        return sql_error(sqlstate::datatype_mismatch, "Avro's {} has no field \"{}\"", type.title(), excerpt_of(name));
    for (size_t i = 0; i < values.size(); ++i)
      TRY_STATUS(fill_field(type.fields[i], {values[i], given.depth, given.is_default}, out));
    return {};
  }

  SqlStatus fill_items(const AvroSchema::Type& type, const Given& given, Bytes& out) {
    if (json_kind_of(given.json) != (type.kind == Kind::map ? JsonKind::object : JsonKind::array))
      return unfit(type, given);
    Bytes block;
    int64_t count = 0;
    for (JsonItems items(given.json); const std::optional<JsonItem> item = items.next(); ++count) {
      if (type.kind == Kind::map) append_bytes(json_string_value(item->key), block);
      TRY_STATUS(fill(type.parts[0], {item->value, given.depth, given.is_default}, block));
    }
    if (count > 0) append_long(count, out);
    out += block;
    append_long(0, out);
    return {};
  }

  static void append_long(int64_t value, Bytes& out) { ByteWriter(out).varint(to_zigzag(value)); }

  static void append_bytes(BytesView bytes, Bytes& out) {
    append_long(std::ssize(bytes), out);
    out += bytes;
  }

  static Bytes latin1_of(std::string_view text) {
    Bytes bytes;
    for (const char c : text) {
      if (is_continuation(c) && !bytes.empty())
        bytes.back() = static_cast<char>((bytes.back() & 3) << 6 | (c & 0x3f));
      else
        bytes += c;
    }
    return bytes;
  }

  static SqlResult<Bytes> bytes_for(const AvroSchema::Type& type, const Given& given, const std::string& text) {
    if (type.kind == Kind::string) return text;
    if (given.is_default) return latin1_of(text);
    if (type.logical == LogicalType::decimal) {
      TRY(const Numeric number, Numeric::parse(text));
      return decimal_bytes_of(number, type.precision, type.scale, type.size);
    }
    if (type.logical != LogicalType::uuid && !text.starts_with("\\x")) return unfit(type, given);
    TRY(Value parsed, parse_text(type.logical == LogicalType::uuid ? Type::uuid : Type::bytea, text));
    return std::get<std::string>(std::move(parsed));
  }

  static SqlStatus fill_bytes(const AvroSchema::Type& type, const Given& given, const std::string& text, Bytes& out) {
    TRY(const Bytes bytes, bytes_for(type, given, text));
    if (type.kind == Kind::fixed && bytes.size() != type.size) return unfit(type, given);
    if (type.kind == Kind::fixed)
      out += bytes;
    else
      append_bytes(bytes, out);
    return {};
  }

  static SqlStatus fill_scalar(const AvroSchema::Type& type, const Given& given, const std::string& text, Bytes& out) {
    const JsonKind kind = json_kind_of(given.json);
    if (type.kind == Kind::boolean) {
      if (kind != JsonKind::boolean) return unfit(type, given);
      ByteWriter(out).u8(text == "true" ? 1 : 0);
      return {};
    }
    if (type.kind == Kind::float32 || type.kind == Kind::float64) {
      if (kind != JsonKind::number && text != "NaN" && !text.ends_with("Infinity")) return unfit(type, given);
      TRY(const Value parsed, parse_text(type.kind == Kind::float32 ? Type::float4 : Type::float8, text));
      const double real = std::get<double>(parsed);
      if (type.kind == Kind::float32)
        ByteWriter(out).u32_le(std::bit_cast<uint32_t>(static_cast<float>(real)));
      else
        ByteWriter(out).u64_le(std::bit_cast<uint64_t>(real));
      return {};
    }
    std::optional<int64_t> integer;
    if (type.kind == Kind::enumeration) {
      if (contains(type.symbols, text)) integer = std::ranges::find(type.symbols, text) - type.symbols.begin();
    } else if (kind == JsonKind::number) {
      TRY(const Numeric number, Numeric::parse(text));
      if (number.trimmed().scale() == 0) integer = number.to_int64();
    } else if (kind == JsonKind::string && type.logical != LogicalType::none) {
      TRY(integer, logical_integer_of(type.logical, text));
    }
    if (!integer || (type.kind != Kind::int64 && !is_in_range(Type::int4, *integer))) return unfit(type, given);
    append_long(*integer, out);
    return {};
  }

  const AvroSchema& schema_;
  uint64_t work_left_;
};

std::string avro_type_for(const Column& column) {
  const auto logical = [](std::string_view type, std::string_view name) {
    return fmt::format(R"({{"type":"{}","logicalType":"{}"}})", type, name);
  };
  const Type type = column.type;
  if (is_array(type))
    return fmt::format(R"({{"type":"array","items":["null",{}]}})",
                       avro_type_for({.name = column.name, .type = element_of(type), .limit = column.limit}));
  if (type == Type::boolean) return R"("boolean")";
  if (is_integer(type)) return type == Type::int8 ? R"("long")" : R"("int")";
  if (is_float(type)) return type == Type::float8 ? R"("double")" : R"("float")";
  if (type == Type::bytea) return R"("bytes")";
  if (type == Type::date) return logical("int", "date");
  if (is_timestamp(type))
    return logical("long", type == Type::timestamp ? "local-timestamp-micros" : "timestamp-micros");
  if (type == Type::uuid) return logical("string", "uuid");
  if (type == Type::jsonb) return R"({"type":"string","connect.name":"io.debezium.data.Json"})";
  if (type != Type::numeric || !column.limit || column.limit->scale < 0 || column.limit->scale > column.limit->length)
    return R"("string")";
  return fmt::format(R"({{"type":"bytes","logicalType":"decimal","precision":{},"scale":{}}})", column.limit->length,
                     column.limit->scale);
}

}  // namespace

SqlResult<AvroSchema> parse_avro_schema(std::span<const std::string> texts) {
  Result<AvroSchema> parsed = AvroSchema::parse(texts);
  if (parsed) return std::move(*parsed);
  return sql_error(sqlstate::invalid_parameter_value, "the Avro schema is invalid: {}", parsed.error().message);
}

SqlResult<std::string> json_of_avro(const AvroSchema& schema, BytesView bytes, size_t row_depth) {
  return AvroPrinter(schema, row_depth, bytes).run();
}

SqlResult<Bytes> avro_of_json(const AvroSchema& schema, std::string_view jsonb) {
  Bytes bytes;
  TRY_STATUS(AvroFiller(schema, jsonb.size()).fill(schema.root, {.json = jsonb}, bytes));
  return bytes;
}

SqlResult<std::string> avro_schema_for(const Columns& columns) {
  std::string fields;
  for (const Column& column : columns) {
    if (!is_avro_name(column.name))
      return sql_error(sqlstate::invalid_name, "column \"{}\" needs a name of letters, digits and _ for Avro",
                       column.name);
    const std::string type = avro_type_for(column);
    fields += fmt::format(R"({}{{"name":"{}","type":{}}})", fields.empty() ? "" : ",", column.name,
                          column.not_null ? type : fmt::format(R"(["null",{}],"default":null)", type));
  }
  return fmt::format(R"({{"type":"record","name":"Row","fields":[{}]}})", fields);
}

}  // namespace asterism::streams
