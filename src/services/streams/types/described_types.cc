#include "services/streams/types/described_types.h"

#include "engine/base/ascii.h"
#include "services/streams/types/array.h"

namespace asterism::streams {

namespace {

constexpr uint32_t varchar_oid = 1043, varchar_array_oid = 1015;
constexpr int32_t modifier_header_bytes = 4, modifier_scale_mask = 0x7FF;

/// Of the type, or of its elements.
const DescribedType* described_type_of(uint32_t oid) {
  for (const DescribedType& each : described_types())
    if (each.oid == oid || each.array_oid == oid) return &each;
  return nullptr;
}

std::string with_modifier(const DescribedType& type, int32_t modifier) {
  const int32_t size = modifier - modifier_header_bytes;
  if (type.type == Type::text) return fmt::format("{}({})", type.printed_name, size);
  if (type.type == Type::numeric) {
    const int32_t sign = (modifier_scale_mask + 1) / 2, scale = ((size & modifier_scale_mask) ^ sign) - sign;
    return fmt::format("numeric({},{})", size >> 16, scale);
  }
  if (type.type == Type::time) return fmt::format("time({}) without time zone", modifier);
  if (!is_timestamp(type.type)) return std::string(type.printed_name);
  return fmt::format("timestamp({}) {} time zone", modifier, type.type == Type::timestamp ? "without" : "with");
}

}  // namespace

std::span<const DescribedType> described_types() {
  // Never destroyed, since other threads may still evaluate while the process exits.
  static const auto* const all = [] {
    auto* types = new std::vector<DescribedType>{
        {"bpchar", 'S', "character", Type::text, 1042, 1014},
        {"json", 'U', "json", Type::jsonb, json_oid, 199},
        {"name", 'S', "name", Type::text, 19, 1003},
        {"oid", 'N', "oid", Type::int8, oid_oid, oid_array_oid},
        {"varchar", 'S', "character varying", Type::text, varchar_oid, varchar_array_oid}};
    constexpr std::string_view categories = "XBNNNNNNSDDDTUUUD";
    static_assert(categories.size() == type_count);
    for (size_t number = 1; number < type_count; ++number) {
      const auto type = static_cast<Type>(number);
      types->push_back(
          {short_name_of(type), categories[number], name_of(type), type, oid_of(type), oid_of(array_of(type))});
    }
    return types;
  }();
  return *all;
}

uint32_t described_oid(const Column& column) {
  if (element_of(column.type) != Type::text || !column.limit) return oid_of(column.type);
  return is_array(column.type) ? varchar_array_oid : varchar_oid;
}

int32_t type_modifier_of(const Column& column) {
  if (!column.limit) return -1;
  if (element_of(column.type) == Type::numeric)
    return (column.limit->length << 16 | (column.limit->scale & modifier_scale_mask)) + modifier_header_bytes;
  return column.limit->length + (element_of(column.type) == Type::text ? modifier_header_bytes : 0);
}

std::string type_name_of_oid(uint32_t oid) {
  const DescribedType* type = described_type_of(oid);
  if (type == nullptr) return "";
  return fmt::format("{}{}", type->oid == oid ? "" : "_", type->name);
}

std::string format_type(uint32_t oid, std::optional<int32_t> modifier) {
  const DescribedType* type = described_type_of(oid);
  if (type == nullptr) return oid == 0 ? "-" : "???";
  const std::string element = modifier >= 0 ? with_modifier(*type, *modifier) : std::string(type->printed_name);
  return type->oid == oid ? element : element + "[]";
}

std::optional<uint32_t> oid_of_type_named(std::string_view name) {
  static constexpr std::pair<std::string_view, std::string_view> aliases[] = {
      {"int", "int4"}, {"float", "float8"}, {"decimal", "numeric"}, {"char", "bpchar"}};
  constexpr size_t type_bytes_max = 100;
  std::string wanted = folded(name.substr(0, type_bytes_max));
  std::erase(wanted, '"');
  if (wanted.starts_with("pg_catalog.")) wanted.erase(0, wanted.find('.') + 1);
  const bool is_list = wanted.ends_with("[]") || wanted.starts_with('_');
  if (wanted.ends_with("[]")) wanted.resize(wanted.size() - 2);
  if (wanted.starts_with('_')) wanted.erase(0, 1);
  for (const auto& [alias, meant] : aliases)
    if (wanted == alias) wanted = meant;
  for (const DescribedType& each : described_types())
    if (wanted == each.name || wanted == each.printed_name) return is_list ? each.array_oid : each.oid;
  return std::nullopt;
}

}  // namespace asterism::streams
