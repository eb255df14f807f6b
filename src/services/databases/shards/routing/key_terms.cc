#include "services/databases/shards/routing/key_terms.h"

namespace asterism::databases::shards {

namespace {

constexpr size_t key_text_bytes_max = 64;

/// A length in the type could cut the value.
bool keeps_value(Node type, KeyKind kind) {
  const std::vector<Node> names = type["names"].items();
  const bool is_built_in = names.size() == 1 || (names.size() == 2 && names[0].text() == "pg_catalog");
  return is_built_in && !type["typmods"] && !type["arrayBounds"] && is_of_kind(kind, names.back().text());
}

std::string digits_of(Node constant) {
  if (constant["fval"]) return std::string(constant["fval"]["fval"].text());
  return constant["ival"] ? std::to_string(constant.integer_constant()) : "";
}

}  // namespace

std::optional<KeyTerm> KeyTerm::of(Node expression, KeyKind kind) {
  while (expression.kind() == "TypeCast" && keeps_value(expression["typeName"], kind)) expression = expression["arg"];
  if (expression.kind() == "ParamRef" && expression["number"].integer() > 0)
    return KeyTerm{.kind = kind, .parameter = static_cast<size_t>(expression["number"].integer())};
  if (expression.kind() != "A_Const") return std::nullopt;
  if (expression["isnull"]) return KeyTerm{.kind = kind, .text = "NULL"};
  const Node quoted = expression["sval"];
  if (!quoted && kind != KeyKind::integer) return std::nullopt;
  std::string text = quoted ? std::string(quoted["sval"].text()) : digits_of(expression);
  const std::optional<KeyHash> hash = hash_of_text(kind, text);
  if (!hash) return std::nullopt;
  // Each table that is joined with the key gets a copy.
  if (text.size() > key_text_bytes_max) text = text.substr(0, key_text_bytes_max);
  return KeyTerm{.kind = kind, .hash = *hash, .text = std::move(text)};
}

std::string KeyTerm::text_with(const Arguments& arguments) const {
  if (parameter == 0) return text;
  const Parameter& given = arguments.parameters[parameter - 1];
  if (!given.value) return "NULL";
  const BytesView start = given.value->substr(0, key_text_bytes_max);
  return given.format == 0 ? std::string(start) : text_of_binary(kind, start);
}

std::optional<KeyHash> KeyTerm::hash_with(const Arguments& arguments) const {
  constexpr uint32_t unknown_type = 705;
  if (parameter == 0) return hash;
  if (parameter > arguments.parameters.size()) return std::nullopt;
  const Parameter& given = arguments.parameters[parameter - 1];
  if (!given.value) return 0;
  const uint32_t type = parameter <= arguments.types.size() ? arguments.types[parameter - 1] : 0;
  if (type != 0 && type != unknown_type && !is_of_kind(kind, type)) return std::nullopt;
  return given.format == 0 ? hash_of_text(kind, *given.value) : hash_of_binary(kind, *given.value);
}

}  // namespace asterism::databases::shards
