#include "services/tables/cli/cql_json.h"

#include <boost/json.hpp>
#include <cmath>

#include "front/command/output.h"
#include "services/tables/cql/functions/values.h"
#include "services/tables/language/lexer.h"
#include "services/tables/language/literal.h"

namespace asterism {
namespace {

using tables::DataType;
using tables::TypeKind;

void append_map_key(const DataType& type, BytesView value, std::string& out) {
  std::string key;
  to_json(type, value, key);
  if (key.starts_with('"'))
    out += key;
  else
    append_json_string(key, out);
}

void append_nested(const DataType& type, BytesView value, std::string& out) {
  const auto types = type.arguments();
  const bool is_map = type.kind() == TypeKind::map, is_object = is_map || type.is_user_type();
  std::vector<cql::MaybeView> items = cql::split_collection(type, value);
  if (type.has_fields()) items.resize(types.size());
  out += is_object ? '{' : '[';
  for (size_t i = 0; i < items.size(); ++i) {
    if (i > 0) out += is_map && i % 2 == 1 ? ':' : ',';
    if (type.is_user_type()) {
      append_json_string(type.names().fields[i], out);
      out += ':';
    }
    if (!items[i])
      out += "null";
    else if (is_map && i % 2 == 0)
      append_map_key(type.key(), *items[i], out);
    else
      to_json(types[i % types.size()], *items[i], out);
  }
  out += is_object ? '}' : ']';
}

std::unexpected<Error> wrong_json(const DataType& type, std::string_view what) {
  return fail(ErrorCode::invalid_argument, "{} is no {}", what, type.to_string());
}

Result<Bytes> from_string(const DataType& type, std::string_view text, const ValueForms& forms) {
  if (text.empty() && allows_empty(type.kind())) return Bytes();
  return read_value(type, text, forms);
}

Result<Bytes> from_number(const DataType& type, std::string_view text, const ValueForms& forms) {
  if (type.kind() == TypeKind::date || type.kind() == TypeKind::boolean) return read_value(type, text, forms);
  if (!cql::is_number(type.kind()) && type.kind() != TypeKind::timestamp) return wrong_json(type, "a number");
  if (type.kind() != TypeKind::timestamp) return read_number(type, text);
  const auto whole = read_number(TypeKind::bigint, text);
  return read_value(type, whole ? to_text(TypeKind::bigint, *whole) : std::string(text), forms);
}

Result<Bytes> element_of(const DataType& type, const boost::json::value& value, const ValueForms& forms) {
  if (value.is_null()) return wrong_json(type, "null within a collection");
  return from_json(type, value, forms);
}

Result<Bytes> from_array(const DataType& type, const boost::json::array& array, const ValueForms& forms) {
  const auto types = type.arguments();
  const bool is_tuple = type.kind() == TypeKind::tuple;
  if (types.empty() || type.is_user_type() || type.kind() == TypeKind::map) return wrong_json(type, "an array");
  if (type.is_vector() && array.size() != type.dimension())
    return wrong_json(type, "an array of " + plural(array.size(), "element"));
  if (is_tuple && array.size() > types.size())
    return fail(ErrorCode::invalid_argument, "{} has {}, and {} are given", type.to_string(),
                plural(types.size(), "field"), array.size());
  std::vector<cql::MaybeBytes> items(array.size());
  for (size_t i = 0; i < array.size(); ++i) {
    if (is_tuple && array[i].is_null()) continue;
    TRY(items[i], element_of(types[i % types.size()], array[i], forms));
  }
  Bytes bytes = type.is_vector() ? cql::join_vector(type, items) : cql::join_collection(type.kind(), items);
  if (type.is_vector()) TRY_STATUS(validate(type, bytes));  // an element of fixed size must not be empty
  return type.kind() == TypeKind::set ? normalize(type, bytes) : bytes;
}

Result<Bytes> key_from(const DataType& type, std::string_view text, const ValueForms& forms) {
  if (type.arguments().empty()) return from_string(type, text, forms);
  JsonParser parser;
  const boost::json::value* value = parser.parse(text);
  if (value == nullptr) return wrong_json(type, "a key that is no JSON");
  return element_of(type, *value, forms);
}

/// By the name as it is, or else as CQL reads it.
std::optional<size_t> field_of_key(const DataType& type, std::string_view key) {
  if (const auto position = type.find_field(key)) return position;
  const cql::Token token = cql::Lexer(key).next();
  if (!token.is_name() || token.text.size() != key.size()) return std::nullopt;
  return type.find_field(token.content());
}

Result<Bytes> from_fields(const DataType& type, const boost::json::object& object, const ValueForms& forms) {
  std::vector<cql::MaybeBytes> fields(type.arguments().size());
  for (const auto& member : object) {
    const std::string_view key(member.key().data(), member.key().size());
    const auto position = field_of_key(type, key);
    if (!position) return fail(ErrorCode::invalid_argument, "{} has no field {}", type.to_string(), key);
    if (member.value().is_null()) continue;
    TRY(fields[*position], from_json(type.arguments()[*position], member.value(), forms));
  }
  return cql::join_collection(TypeKind::udt, fields);
}

Result<Bytes> from_object(const DataType& type, const boost::json::object& object, const ValueForms& forms) {
  if (type.is_user_type()) return from_fields(type, object, forms);
  if (type.kind() != TypeKind::map) return wrong_json(type, "an object");
  std::vector<cql::MaybeBytes> items;
  for (const auto& member : object) {
    TRY(items.emplace_back(), key_from(type.key(), member.key(), forms));
    TRY(items.emplace_back(), element_of(type.value(), member.value(), forms));
  }
  return normalize(type, cql::join_collection(TypeKind::map, items));
}

}  // namespace

void append_json_string(std::string_view text, std::string& out) {
  out += '"';
  for (char c : text) {
    if (c == '"' || c == '\\')
      (out += '\\') += c;
    else if (c == '\n')
      out += "\\n";
    else if (static_cast<uint8_t>(c) < 0x20)
      out += fmt::format("\\u{:04x}", static_cast<unsigned>(c));
    else
      out += c;
  }
  out += '"';
}

void to_json(const DataType& type, BytesView value, std::string& out) {
  const TypeKind kind = type.kind();
  if (!type.arguments().empty()) return append_nested(type, value, out);
  if (value.empty() && kind != TypeKind::blob) return append_json_string("", out);
  const bool is_finite_float = cql::is_float(kind) && std::isfinite(cql::load_float(kind, value));
  if (cql::is_integer(kind) || is_finite_float || kind == TypeKind::boolean)
    out += to_display(type, value);
  else
    append_json_string(to_display(type, value), out);
}

Result<Bytes> from_json(const DataType& type, const boost::json::value& value, const ValueForms& forms) {
  switch (value.kind()) {
    case boost::json::kind::null:
      return wrong_json(type, "null");
    case boost::json::kind::bool_:
      if (type.kind() != TypeKind::boolean) return wrong_json(type, value.get_bool() ? "true" : "false");
      return Bytes(1, value.get_bool() ? '\1' : '\0');
    case boost::json::kind::int64:
      return from_number(type, fmt::format("{}", value.get_int64()), forms);
    case boost::json::kind::uint64:
      return from_number(type, fmt::format("{}", value.get_uint64()), forms);
    case boost::json::kind::double_:
      return from_number(type, fmt::format("{}", value.get_double()), forms);
    case boost::json::kind::array:
      return from_array(type, value.get_array(), forms);
    case boost::json::kind::object:
      return from_object(type, value.get_object(), forms);
    case boost::json::kind::string:
      break;
  }
  const std::string_view text(value.get_string().data(), value.get_string().size());
  if (text.starts_with(JsonParser::number_mark)) return from_number(type, text.substr(1), forms);
  if (!type.arguments().empty()) return wrong_json(type, "a string");
  return from_string(type, text, forms);
}

}  // namespace asterism
