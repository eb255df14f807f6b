// The operators, functions and casts of jsonb. They work on its canonical text.
#include "services/streams/functions/registry.h"
#include "services/streams/types/formats.h"
#include "services/streams/types/jsonb.h"
#include "services/streams/types/number_text.h"
#include "services/streams/types/row_encoding.h"

namespace asterism::streams {

namespace {

using JsonPart = std::optional<std::string_view>;

/// Containment compares each element of one array with each of another, which takes too long for the longest values.
constexpr size_t containment_bytes_max = 500'000'000;

bool is_container(std::string_view json) { return json_kind_of(json) >= JsonKind::array; }

int64_t count_items(std::string_view json) {
  int64_t count = 0;
  for (JsonItems items(json); items.next();) ++count;
  return count;
}

JsonPart member_of(std::string_view json, std::string_view quoted_key) {
  JsonItems items(json);
  while (const auto item = items.next())
    if (item->key == quoted_key) return item->value;
  return std::nullopt;
}

/// A negative index counts from the end.
JsonPart item_at(std::string_view json, int64_t index) {
  if (json_kind_of(json) != JsonKind::array) return std::nullopt;
  if (index < 0) index += count_items(json);
  JsonItems items(json);
  while (const auto item = items.next())
    if (index-- == 0) return item->value;
  return std::nullopt;
}

/// One step of a path: a key of an object, or the index of an array as text.
JsonPart step_into(std::string_view json, std::string_view step) {
  if (json_kind_of(json) != JsonKind::array) return member_of(json, json_string_of(step));
  const auto index = parse_integer(Type::int4, step);
  return index ? item_at(json, *index) : std::nullopt;
}

/// As text, a string loses its quotes and JSON's null is SQL's.
SqlResult<Value> part_as(Type result, JsonPart part) {
  if (!part || (result == Type::text && *part == "null")) return Value{};
  if (result == Type::text && json_kind_of(*part) == JsonKind::string) return checked_text(json_string_value(*part));
  return text_value(*part);
}

SqlResult<Value> json_member(const Function& self, Arguments in) {
  return part_as(self.result, member_of(in.text(0), json_string_of(in.text(1))));
}

SqlResult<Value> json_element(const Function& self, Arguments in) {
  // PostgreSQL stores a scalar as an array of one element, and this operator shows it.
  const bool is_whole_scalar = !is_container(in.text(0)) && (in.integer(1) == 0 || in.integer(1) == -1);
  return part_as(self.result, is_whole_scalar ? in.text(0) : item_at(in.text(0), in.integer(1)));
}

SqlResult<Value> json_extract_path(const Function& self, Arguments in) {
  JsonPart part = in.text(0);
  for (size_t i = 1; i < in.size() && part; ++i) part = step_into(*part, in.text(i));
  return part_as(self.result, part);
}

/// Takes an element of an array's literal, with or without quotes. None if it is malformed.
std::optional<std::string> take_path_step(Scanner& path) {
  if (!path.take('"')) {
    const std::string_view bare = without_white_space(path.take_bytes(path.rest().find_first_of(",{}\"")));
    return bare.empty() ? std::nullopt : std::optional<std::string>(bare);
  }
  std::string step;
  while (!path.take('"')) {
    if (path.at_end()) return std::nullopt;
    path.take('\\');
    step += path.take_bytes(1);
  }
  path.skip_white_space();
  return step;
}

/// The path is the literal of an array of texts, such as '{a,0,"b c"}'.
SqlResult<Value> json_at_path(const Function& self, Arguments in) {
  const auto malformed = [&] {
    return sql_error(sqlstate::invalid_text_representation, "malformed array literal: \"{}\"", excerpt_of(in.text(1)));
  };
  Scanner path(without_white_space(in.text(1)));
  if (!path.take('{')) return malformed();
  JsonPart part = in.text(0);
  path.skip_white_space();
  for (bool is_first = true; path.rest() != "}"; is_first = false) {
    if (!is_first && !path.take(',')) return malformed();
    path.skip_white_space();
    const auto step = take_path_step(path);
    if (!step) return malformed();
    if (part) part = step_into(*part, *step);
  }
  return part_as(self.result, part);
}

SqlResult<Value> json_at_steps(const Function& self, Arguments in) {
  JsonPart part = in.text(0);
  for (const Value& step : elements_of(in[1]))
    part = part && !is_null(step) ? step_into(*part, std::get<std::string>(step)) : std::nullopt;
  return part_as(self.result, part);
}

/// Whether the text is a key, a string in an array, or the string itself.
bool has_json_key(std::string_view json, std::string_view text) {
  const std::string wanted = json_string_of(text);
  JsonItems items(json);
  while (const auto item = items.next())
    if ((item->key.empty() ? item->value : item->key) == wanted) return true;
  return json == wanted;
}

SqlResult<Value> json_has_key(const Function&, Arguments in) { return has_json_key(in.text(0), in.text(1)); }

/// ?| and ?&. They ignore nulls.
SqlResult<Value> json_has_keys(const Function& self, Arguments in) {
  const Row& keys = elements_of(in[1]);
  if (keys.size() * in.text(0).size() > containment_bytes_max)
    return sql_error(sqlstate::program_limit_exceeded, "the jsonb value is too large to search for so many keys");
  const bool decisive = self.name == "?|";
  for (const Value& key : keys)
    if (!is_null(key) && has_json_key(in.text(0), std::get<std::string>(key)) == decisive) return decisive;
  return !decisive;
}

class Containment {
 public:
  /// Meaningless once is_exhausted().
  bool contains(std::string_view outer, std::string_view inner) {
    const JsonKind kind = json_kind_of(outer);
    if (kind != json_kind_of(inner)) return false;
    if (kind == JsonKind::number) return without_fraction_zeros(outer) == without_fraction_zeros(inner);
    if (kind < JsonKind::array) return outer == inner;
    scanned_bytes_ += inner.size();
    JsonItems items(inner);
    while (const auto item = items.next())
      if (!has_item(outer, *item)) return false;
    return true;
  }

  bool has_item(std::string_view outer, const JsonItem& wanted) {
    JsonItems items(outer);
    while (const auto item = items.next()) {
      scanned_bytes_ += item->key.size() + item->value.size() + item_overhead_bytes;
      if (is_exhausted()) return false;
      if (item->key == wanted.key && contains(item->value, wanted.value)) return true;
    }
    return false;
  }

  bool is_exhausted() const { return scanned_bytes_ > containment_bytes_max; }

 private:
  static constexpr size_t item_overhead_bytes = 16;

  static std::string_view without_fraction_zeros(std::string_view number) {
    if (!number.contains('.')) return number;
    number = number.substr(0, number.find_last_not_of('0') + 1);
    return number.substr(0, number.size() - (number.ends_with('.') ? 1 : 0));
  }

  size_t scanned_bytes_ = 0;
};

SqlResult<Value> json_contains(const Function& self, Arguments in) {
  const std::string_view outer = in.text(self.name == "@>" ? 0 : 1);
  const std::string_view inner = in.text(self.name == "@>" ? 1 : 0);
  Containment test;
  // Only at the top does an array contain a bare scalar.
  const bool is_element = json_kind_of(outer) == JsonKind::array && !is_container(inner);
  const bool contains = is_element ? test.has_item(outer, {.key = "", .value = inner}) : test.contains(outer, inner);
  if (test.is_exhausted())
    return sql_error(sqlstate::program_limit_exceeded, "the jsonb values are too large to test for containment");
  return contains;
}

std::string_view kind_name(JsonKind kind) {
  constexpr std::array<std::string_view, 6> names{"null", "boolean", "number", "string", "array", "object"};
  return names[static_cast<size_t>(kind)];
}

SqlResult<Value> json_typeof(const Function&, Arguments in) { return text_value(kind_name(json_kind_of(in.text(0)))); }

SqlResult<Value> json_array_length(const Function&, Arguments in) {
  if (json_kind_of(in.text(0)) == JsonKind::array) return count_items(in.text(0));
  return sql_error(sqlstate::invalid_parameter_value, "cannot get array length of a {}",
                   is_container(in.text(0)) ? "non-array" : "scalar");
}

/// Merges two objects; anything else is joined as arrays.
SqlResult<Value> json_join(const Function&, Arguments in) {
  const bool are_objects = in.text(0).starts_with('{') && in.text(1).starts_with('{');
  const char opening = are_objects ? '{' : '[';
  std::string json(1, opening);
  for (size_t i = 0; i < 2; ++i) {
    std::string_view items = in.text(i);
    if (items.starts_with(opening)) items = items.substr(1, items.size() - 2);
    if (json.size() > 1 && !items.empty()) json += ',';
    json += items;
  }
  json += are_objects ? '}' : ']';
  return parse_text(Type::jsonb, json);
}

SqlResult<Value> value_to_json(const Function& self, Arguments in) {
  std::string json;
  append_json_in(in.zone(), self.parameters[0], in[0], json);
  if (self.parameters[0] == array_of(Type::jsonb)) return parse_text(Type::jsonb, json);  // it may be too deep
  return checked_text(std::move(json));
}

SqlResult<Value> json_build_array(const Function&, Arguments in) {
  std::string json = "[";
  for (size_t i = 0; i < in.size(); ++i) {
    if (i > 0) json += ',';
    append_json_in(in.zone(), in.type(i), in[i], json);
    TRY_STATUS(check_value_size(json.size()));
  }
  return parse_text(Type::jsonb, json + ']');
}

SqlResult<Value> json_build_object(const Function&, Arguments in) {
  if (in.size() % 2 != 0)
    return sql_error(sqlstate::invalid_parameter_value, "argument list must have even number of elements");
  std::string json = "{";
  for (size_t i = 0; i < in.size(); i += 2) {
    if (is_null(in[i])) return sql_error(sqlstate::invalid_parameter_value, "argument {}: key must not be null", i + 1);
    if (in.type(i) == Type::jsonb || is_array(in.type(i)))
      return sql_error(sqlstate::invalid_parameter_value, "key value must be scalar, not array, composite, or json");
    std::string key;
    append_json_in(in.zone(), in.type(i), in[i], key);
    if (i > 0) json += ',';
    json += key.starts_with('"') ? key : json_string_of(key);
    json += ':';
    append_json_in(in.zone(), in.type(i + 1), in[i + 1], json);
    TRY_STATUS(check_value_size(json.size()));
  }
  return parse_text(Type::jsonb, json + '}');
}

/// To boolean and the numbers.
SqlResult<Value> from_json(const Function& self, Arguments in) {
  const JsonKind kind = json_kind_of(in.text(0));
  if (kind != (self.result == Type::boolean ? JsonKind::boolean : JsonKind::number))
    return sql_error(sqlstate::invalid_parameter_value, "cannot cast jsonb {} to type {}",
                     kind == JsonKind::number ? "numeric" : kind_name(kind), name_of(self.result));
  if (!is_integer(self.result)) return parse_text(self.result, in.text(0));
  TRY(const Numeric number, Numeric::parse(in.text(0)));
  const auto whole = number.to_int64();
  if (!whole || !is_in_range(self.result, *whole)) return out_of_range(self.result);
  return *whole;
}

/// PostgreSQL's order: by kind; containers then by their number of items, and then item by item.
SqlStatus append_order_key(std::string_view json, Bytes& out) {
  using enum JsonKind;
  static constexpr JsonKind ascending[] = {null, string, number, boolean, array, object};
  const JsonKind kind = json_kind_of(json);
  out.push_back(static_cast<char>(std::ranges::find(ascending, kind) - ascending));
  if (kind == string) append_key(json_string_value(json), out);
  if (kind == boolean) append_key(json == "true", out);
  if (kind == number) {
    TRY(Numeric value, Numeric::parse(json));
    append_key(std::move(value), out);
  }
  if (!is_container(json)) return {};
  append_key(count_items(json), out);
  JsonItems items(json);
  while (const auto item = items.next()) {
    if (kind == object) append_key(json_string_value(item->key), out);
    TRY_STATUS(append_order_key(item->value, out));
  }
  return {};
}

/// Bytes that compare as the values do in PostgreSQL, where an empty array outside a container is the least of all.
SqlResult<Bytes> order_key_of(std::string_view json) {
  Bytes key;
  if (json != "[]") TRY_STATUS(append_order_key(json, key));
  return key;
}

SqlResult<Value> json_order_key(const Function&, Arguments in) {
  TRY(Bytes key, order_key_of(in.text(0)));
  return Value(std::move(key));
}

SqlResult<Value> json_order_keys(const Function&, Arguments in) {
  return convert_elements(in[0], [](const Value& json) -> SqlResult<Value> {
    TRY(Bytes key, order_key_of(std::get<std::string>(json)));
    return Value(std::move(key));
  });
}

/// Ignores nulls.
SqlResult<Value> json_extreme(const Function& self, Arguments in) {
  const bool wants_least = self.name.ends_with("least");
  Value best;
  Bytes best_key;
  for (size_t i = 0; i < in.size(); ++i) {
    if (is_null(in[i])) continue;
    TRY(Bytes key, order_key_of(in.text(i)));
    const bool is_better = is_null(best) || (wants_least ? key < best_key : key > best_key);
    if (!is_better) continue;
    best = in[i];
    best_key = std::move(key);
  }
  return best;
}

/// The binder calls these in the place of the comparisons of jsonb. Those compare the text, and stay as they are
/// for the stored views that cannot be migrated: see catalog/migration.h.
void add_json_order(Registry& registry) {
  using enum Type;
  registry.add_total("jsonb_order_key", {jsonb}, bytea, json_order_key);
  registry.add("jsonb_order_key", {array_of(jsonb)}, array_of(bytea), json_order_keys);
  for (const std::string_view name : {"jsonb_order_greatest", "jsonb_order_least"})
    registry.add_variadic({.name = name,
                           .parameters = {jsonb},
                           .result = jsonb,
                           .is_strict = false,
                           .may_fail = false,
                           .body = json_extreme});
}

/// The type json is treated as jsonb, so each function has the names of both.
void add_json_functions(Registry& registry) {
  using enum Type;
  for (const std::string_view name : {"jsonb_typeof", "json_typeof"})
    registry.add_total(name, {jsonb}, text, json_typeof);
  for (const std::string_view name : {"jsonb_array_length", "json_array_length"})
    registry.add(name, {jsonb}, int4, json_array_length);
  for (const std::string_view name : {"to_jsonb", "to_json"})
    for (const Type type : known_types) {
      registry.add(name, {type}, jsonb, value_to_json);
      registry.add(name, {array_of(type)}, jsonb, value_to_json);
    }
  for (const Type type : known_types) registry.add("array_to_json", {array_of(type)}, jsonb, value_to_json);
  for (const std::string_view name : {"jsonb_build_array", "json_build_array"})
    registry.add_variadic(
        {.name = name, .parameters = {}, .result = jsonb, .is_strict = false, .body = json_build_array});
  for (const std::string_view name : {"jsonb_build_object", "json_build_object"})
    registry.add_variadic(
        {.name = name, .parameters = {}, .result = jsonb, .is_strict = false, .body = json_build_object});
  for (const std::string_view name :
       {"jsonb_extract_path", "json_extract_path", "jsonb_extract_path_text", "json_extract_path_text"}) {
    const Type result = name.ends_with("_text") ? text : jsonb;
    registry.add_variadic({.name = name, .parameters = {jsonb, text}, .result = result, .body = json_extract_path});
  }
}

}  // namespace

void add_json(Registry& registry) {
  using enum Type;
  add_json_functions(registry);
  add_json_order(registry);
  registry.add_total("->", {jsonb, text}, jsonb, json_member);
  registry.add_total("->>", {jsonb, text}, text, json_member);
  registry.add_total("->", {jsonb, int4}, jsonb, json_element);
  registry.add_total("->>", {jsonb, int4}, text, json_element);
  registry.add("#>", {jsonb, text}, jsonb, json_at_path);
  registry.add("#>>", {jsonb, text}, text, json_at_path);
  registry.add("#>", {jsonb, array_of(text)}, jsonb, json_at_steps);
  registry.add("#>>", {jsonb, array_of(text)}, text, json_at_steps);
  for (const std::string_view name : {"?|", "?&"}) registry.add(name, {jsonb, array_of(text)}, boolean, json_has_keys);
  registry.add_total("?", {jsonb, text}, boolean, json_has_key);
  registry.add("@>", {jsonb, jsonb}, boolean, json_contains);
  registry.add("<@", {jsonb, jsonb}, boolean, json_contains);
  registry.add("||", {jsonb, jsonb}, jsonb, json_join);
  for (const Type type : {boolean, int2, int4, int8, float4, float8, numeric})
    registry.add_cast(jsonb, type, CastContext::explicit_cast, from_json);
}

}  // namespace asterism::streams
