#include "services/streams/records/avro_types.h"

#include "engine/base/assert.h"

namespace asterism::streams {

namespace {

using AvroKind = AvroSchema::Kind;

constexpr uint64_t avro_value_bytes = 32;  // what one unit of a weight stands for
/// Of the weights of a record's values.
constexpr uint64_t avro_weight_min = 4096, avro_weight_per_byte = 64, avro_weight_max = 4'000'000;
constexpr uint64_t avro_type_weight_max = 100'000;

std::unexpected<SqlError> avro_schema_is_too_large() {
  return sql_error(sqlstate::invalid_parameter_value,
                   "the Avro schema is nested too deeply, is too large, or has a record that contains itself");
}

avro_schema_t avro_primitive(AvroKind kind) {
  if (kind == AvroKind::boolean) return avro_schema_boolean();
  if (kind == AvroKind::int32 || kind == AvroKind::enumeration) return avro_schema_int();
  if (kind == AvroKind::int64) return avro_schema_long();
  if (kind == AvroKind::float32) return avro_schema_float();
  if (kind == AvroKind::float64) return avro_schema_double();
  return kind == AvroKind::bytes || kind == AvroKind::string ? avro_schema_bytes() : avro_schema_null();
}

}  // namespace

/// After a failure it reads zeros, which end all loops.
class AvroTypes::Checker {
 public:
  Checker(const AvroTypes& types, BytesView bytes)
      : types_(types),
        in_(bytes),
        weight_left_(std::min(avro_weight_max, avro_weight_min + avro_weight_per_byte * bytes.size())) {}

  SqlStatus run() {
    skip(types_.schema.root, 0);
    if (!in_.at_end()) reject("has bytes behind its end");
    if (!in_.failed()) return {};
    return sql_error(sqlstate::invalid_binary_representation, "the Avro value {}", reason_);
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

  void skip_bytes() { in_.raw(static_cast<uint64_t>(take_long(0))); }

  void skip(uint32_t place, size_t depth) {
    const AvroSchema::Type& type = types_.schema.types[place];
    const uint64_t room = types_.weights_[place].room;
    if (depth > depth_max) reject("is nested too deeply");
    if (room > weight_left_) reject("has too many parts for its size");
    if (in_.failed()) return;
    weight_left_ -= room;
    switch (type.kind) {
      case AvroKind::null:
        return;
      case AvroKind::boolean:
        return in_.u8() > 1 ? reject("has a boolean that is neither 0 nor 1") : void();
      case AvroKind::int32:
        return void(take_long(INT32_MIN, INT32_MAX));
      case AvroKind::int64:
        return void(take_long());
      case AvroKind::float32:
      case AvroKind::float64:
      case AvroKind::fixed:
        return void(in_.raw(type.kind == AvroKind::fixed ? type.size : type.kind == AvroKind::float32 ? 4 : 8));
      case AvroKind::bytes:
      case AvroKind::string:
        return skip_bytes();
      case AvroKind::enumeration:
        return void(take_long(0, std::ssize(type.symbols) - 1));
      case AvroKind::choice: {
        const auto branch = static_cast<size_t>(take_long(0, std::ssize(type.parts) - 1));
        return in_.failed() ? void() : skip(type.parts[branch], depth + 1);
      }
      case AvroKind::record:
        for (size_t i = 0; i < type.fields.size() && !in_.failed(); ++i) skip(type.fields[i].type, depth + 1);
        return;
      case AvroKind::array:
      case AvroKind::map:
        return skip_blocks(type, depth + 1);
    }
  }

  void skip_blocks(const AvroSchema::Type& type, size_t depth) {
    while (int64_t count = take_long(-INT32_MAX, INT32_MAX)) {
      if (count < 0) take_long();  // the block's size
      for (count = std::abs(count); count > 0 && !in_.failed(); --count) {
        if (type.kind == AvroKind::map) skip_bytes();
        skip(type.parts[0], depth);
      }
    }
  }

  const AvroTypes& types_;
  ByteReader in_;
  uint64_t weight_left_;
  std::string_view reason_ = "ends early";
};

AvroTypes::AvroTypes(AvroSchema parsed)
    : schema(std::move(parsed)), weights_(schema.types.size()), records_(schema.types.size()) {}

AvroTypes::~AvroTypes() {
  if (class_ != nullptr) avro_value_iface_decref(class_);
  for (const avro_schema_t each : owned_) avro_schema_decref(each);
}

SqlResult<std::unique_ptr<AvroTypes>> AvroTypes::create(std::span<const std::string> texts) {
  Result<AvroSchema> parsed = AvroSchema::parse(texts);
  if (!parsed)
    return sql_error(sqlstate::invalid_parameter_value, "the Avro schema is invalid: {}", parsed.error().message);
  std::unique_ptr<AvroTypes> types(new AvroTypes(std::move(*parsed)));
  TRY(const avro_schema_t root, types->build(types->schema.root, 0));
  for (uint32_t type = 0; type < types->weights_.size(); ++type)
    if (types->weights_[type].room > 0) TRY_STATUS(types->weigh(type, 0));
  types->class_ = avro_generic_class_from_schema(root);
  if (types->class_ == nullptr) return avro_schema_is_too_large();
  return types;
}

SqlResult<avro_schema_t> AvroTypes::build(uint32_t place, size_t depth) {
  const AvroSchema::Type& type = schema.types[place];
  if (depth > depth_max) return avro_schema_is_too_large();
  avro_schema_t built = nullptr;
  if (records_[place] != nullptr) return owned_.emplace_back(avro_schema_link(records_[place]));
  weights_[place].room = 1 + type.size / avro_value_bytes;
  if (!type.fields.empty() || !type.parts.empty()) {
    TRY_STATUS(build_parts(place, depth + 1, built));
    return built;
  }
  built = type.size > 0 ? avro_schema_fixed(fmt::format("t{}", place).c_str(), type.size) : avro_primitive(type.kind);
  return owned_.emplace_back(built);
}

SqlStatus AvroTypes::build_parts(uint32_t place, size_t depth, avro_schema_t& whole) {
  const AvroSchema::Type& type = schema.types[place];
  const auto new_record = [&] {
    return owned_.emplace_back(avro_schema_record(fmt::format("t{}", place).c_str(), nullptr));
  };
  const auto add_field = [](avro_schema_t record, avro_schema_t field) {
    const int error =
        avro_schema_record_field_append(record, fmt::format("f{}", avro_schema_record_size(record)).c_str(), field);
    ASSERT(error == 0);
  };
  const auto room_of = [&](uint32_t part, avro_schema_t built) {
    return is_avro_link(built) ? 1 : weights_[part].room;
  };
  if (type.kind == AvroKind::record) whole = records_[place] = new_record();
  for (const AvroSchema::Field& field : type.fields) {
    TRY(const avro_schema_t part, build(field.type, depth));
    add_field(whole, part);
    weights_[place].room += room_of(field.type, part);
  }
  if (type.kind == AvroKind::choice) whole = owned_.emplace_back(avro_schema_union());
  for (const uint32_t each : type.parts) {
    TRY(avro_schema_t part, build(each, depth));
    if (type.kind == AvroKind::choice) {
      const int error = avro_schema_union_append(whole, part);
      ASSERT(error == 0);
      weights_[place].room = std::max(weights_[place].room, 1 + room_of(each, part));
      continue;
    }
    if (type.kind == AvroKind::map) {
      const avro_schema_t pair = new_record();
      add_field(pair, owned_.emplace_back(avro_schema_bytes()));
      add_field(pair, std::exchange(part, pair));
    }
    whole = owned_.emplace_back(avro_schema_array(part));
  }
  return {};
}

SqlStatus AvroTypes::weigh(uint32_t place, size_t depth) {
  if (weights_[place].made > 0) return {};
  if (depth > depth_max) return avro_schema_is_too_large();
  const std::vector<AvroSchema::Field>& fields = schema.types[place].fields;
  Weight weight{.room = weights_[place].room, .made = fields.empty() ? weights_[place].room : 1, .depth = 1};
  for (const AvroSchema::Field& field : fields) {
    TRY_STATUS(weigh(field.type, depth + 1));
    weight.made += weights_[field.type].made;
    weight.depth = std::max(weight.depth, 1 + weights_[field.type].depth);
  }
  if (weight.made > avro_type_weight_max || weight.depth > depth_max) return avro_schema_is_too_large();
  weights_[place] = weight;
  return {};
}

SqlStatus AvroTypes::check(BytesView bytes) const { return Checker(*this, bytes).run(); }

AvroTypes::Datum::Datum(const AvroTypes& types) {
  const int error = avro_generic_value_new(types.class_, &value);
  ASSERT(error == 0);
}

AvroTypes::Datum::~Datum() { avro_value_decref(&value); }

}  // namespace asterism::streams
