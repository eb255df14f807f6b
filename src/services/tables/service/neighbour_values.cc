#include "services/tables/service/neighbour_values.h"

#include <cfloat>
#include <charconv>
#include <cmath>

#include "services/tables/language/literal.h"

namespace asterism::cql {
namespace {

using DatumKind = TableAccess::Datum::Kind;

bool takes_only_integers(tables::TypeKind kind) {
  using enum tables::TypeKind;
  return kind == bigint || kind == counter || kind == int_ || kind == smallint || kind == tinyint || kind == varint ||
         kind == timestamp || kind == time || kind == date;
}

/// A `float` takes the nearest value, as a literal would.
Result<Bytes> real_bytes(const tables::DataType& type, double value) {
  if (type.kind() == tables::TypeKind::float_ && std::abs(value) > FLT_MAX)
    return fail(ErrorCode::invalid_argument, "{} is too large for a float", value);
  const bool is_whole = value == std::floor(value);
  if (is_whole && takes_only_integers(type.kind())) return tables::from_text(type, fmt::format("{:.0f}", value));
  return tables::from_text(type, fmt::to_string(value));
}

Result<Bytes> integer_bytes(const tables::DataType& type, const std::string& digits) {
  const bool is_float = type.kind() == tables::TypeKind::float_;
  if (is_float || type.kind() == tables::TypeKind::double_) {
    double nearest = 0;
    std::from_chars(digits.data(), digits.data() + digits.size(), nearest);
    if (fmt::format("{:.0f}", is_float ? static_cast<float>(nearest) : nearest) != digits)
      return fail(ErrorCode::invalid_argument, "a {} cannot hold {:.64} exactly", type.to_string(), digits);
  }
  return tables::from_text(type, digits);
}

Status add_element(Term& literal, const tables::DataType& type, const TableAccess::Datum& datum) {
  Term& element = literal.items.emplace_back();
  if (datum.kind == DatumKind::null) return {};
  TRY(Bytes bytes, datum_bytes(type, datum));
  element = Term::value(std::move(bytes));
  return {};
}

Result<Term> user_type_literal(const tables::DataType& type, const TableAccess::Datum& map) {
  Term literal;
  literal.kind = Term::Kind::udt;
  for (size_t i = 0; i + 1 < map.items.size(); i += 2) {
    const std::string& name = map.items[i].text;
    const auto field = type.find_field(name);
    if (!field) return fail(ErrorCode::invalid_argument, "the type {} has no field '{:.64}'", type.names().name, name);
    literal.names.push_back(name);
    TRY_STATUS(add_element(literal, type.arguments()[*field], map.items[i + 1]));
  }
  return literal;
}

Result<Term> container_literal(const tables::DataType& type, const TableAccess::Datum& datum) {
  using enum tables::TypeKind;
  const bool wants_map = type.kind() == map || type.is_user_type();
  const bool is_map = datum.kind == DatumKind::map;
  // An empty list and an empty map stand for each other.
  if (type.arguments().empty() || (wants_map != is_map && !datum.items.empty()))
    return fail(ErrorCode::invalid_argument, "a {} is no value of the type {}", is_map ? "map" : "list",
                type.to_string());
  if (type.is_user_type()) return user_type_literal(type, datum);
  Term literal;
  literal.kind = type.kind() == map     ? Term::Kind::map
                 : type.kind() == set   ? Term::Kind::set
                 : type.kind() == tuple ? Term::Kind::tuple
                                        : Term::Kind::list;
  // A tuple with too many elements is refused by to_bytes().
  for (size_t i = 0; i < datum.items.size(); ++i)
    TRY_STATUS(add_element(literal, type.arguments()[i % type.arguments().size()], datum.items[i]));
  return literal;
}

}  // namespace

Result<Bytes> datum_bytes(const tables::DataType& type, const TableAccess::Datum& datum) {
  if (datum.kind == DatumKind::list || datum.kind == DatumKind::map) {
    const bool takes_json = type.kind() == tables::TypeKind::text || type.kind() == tables::TypeKind::ascii;
    if (takes_json && !datum.text.empty()) return tables::from_text(type, datum.text);
    TRY(const Term literal, container_literal(type, datum));
    return tables::to_bytes(type, literal, "value");
  }
  // The digits of a number would be read as hexadecimal.
  if (type.kind() == tables::TypeKind::blob && datum.kind != DatumKind::string)
    return fail(ErrorCode::invalid_argument, "a blob is given as a string of hexadecimal digits");
  if (datum.kind == DatumKind::real) return real_bytes(type, datum.real);
  if (datum.kind == DatumKind::integer) return integer_bytes(type, datum.text);
  return tables::from_text(type, datum.text);
}

}  // namespace asterism::cql
