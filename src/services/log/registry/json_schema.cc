#include "services/log/registry/json_schema.h"

#include <boost/json/serialize.hpp>
#include <cfloat>

#include "front/formats/avro_schema.h"
#include "front/http/http_message.h"
#include "services/log/registry/uri.h"

namespace asterism::log::registry {

namespace json = boost::json;

namespace {

using Keywords = std::initializer_list<std::string_view>;

bool has_any_keyword(const json::object& object, Keywords names) {
  return std::ranges::any_of(names, [&](std::string_view name) { return object.contains(name); });
}

/// The type that the keywords speak of, where the schema names none.
std::string_view implied_type(const json::object& object) {
  if (has_any_keyword(object, {"items", "prefixItems", "additionalItems", "unevaluatedItems", "minItems", "maxItems",
                               "uniqueItems", "contains"}))
    return "array";
  if (has_any_keyword(object, {"properties", "required", "minProperties", "maxProperties", "dependencies",
                               "dependentRequired", "dependentSchemas", "patternProperties", "additionalProperties",
                               "unevaluatedProperties", "propertyNames"}))
    return "object";
  if (has_any_keyword(object, {"minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf"}))
    return "number";
  return has_any_keyword(object, {"minLength", "maxLength", "pattern", "format"}) ? "string" : "";
}

/// Each `$id` and `$ref` below an address may copy it. A longer one is no base for others.
constexpr size_t address_bytes_max = 500;

/// Its `$id`, or draft 4's `id`. Empty if it has none.
std::string_view identifier_of(const json::value& schema) {
  if (!schema.is_object()) return {};
  for (const std::string_view name : {"$id", "id"}) {
    const json::value* value = schema.get_object().if_contains(name);
    if (value != nullptr && value->is_string() && value->get_string().size() <= address_bytes_max)
      return value->get_string();
  }
  return {};
}

Status check_keywords(const json::object& object) {
  const auto check = [&](Keywords names, bool (json::value::*fits)() const, std::string_view what) -> Status {
    for (const std::string_view name : names)
      if (const json::value* value = object.if_contains(name); value != nullptr && !(value->*fits)())
        return fail(ErrorCode::invalid_argument, "\"{}\" must be {}", name, what);
    return {};
  };
  TRY_STATUS(check({"enum", "required", "allOf", "anyOf", "oneOf", "prefixItems"}, &json::value::is_array, "an array"));
  TRY_STATUS(check({"properties", "patternProperties", "dependencies", "dependentRequired", "dependentSchemas"},
                   &json::value::is_object, "an object"));
  TRY_STATUS(check({"$ref", "pattern"}, &json::value::is_string, "a string"));
  return check({"minimum", "maximum", "multipleOf", "minLength", "maxLength", "minItems", "maxItems", "minProperties",
                "maxProperties", "minContains", "maxContains"},
               &json::value::is_number, "a number");
}

}  // namespace

/// References are followed last, so the depth of the JSON bounds its recursion.
class JsonSchema::Loader {
 public:
  explicit Loader(JsonSchema& schema) : schema_(schema) {}

  Status load_all(const std::vector<Document>& documents) {
    for (const Document& document : documents) {
      TRY(json::value parsed, parse_schema_json(document.text));
      document_ = &schema_.documents_.emplace_back(std::move(parsed));
      for (const std::string& name : document.names) by_name_[name] = document_;
      note_identifiers(*document_);
    }
    const std::string root_base = resolve_uri("", identifier_of(*document_));
    for (size_t i = 0; i < documents.size(); ++i) note_addresses_of(documents[i], schema_.documents_[i], root_base);
    TRY(schema_.root_, load(*document_));
    while (!unresolved_.empty()) {
      const auto [reference, document] = unresolved_.back();
      unresolved_.pop_back();
      document_ = document;
      TRY(const json::value* target, find_target(*reference->keyword("$ref")));
      TRY(reference->parts.emplace_back(), load(*target));
    }
    for (const Shape& shape : schema_.shapes_)
      if (shape.resolved().kind == Kind::reference)
        return fail(ErrorCode::invalid_argument, "a \"$ref\" leads only to others");
    return {};
  }

 private:
  using Kind = Shape::Kind;
  struct Located {
    const json::value* document = nullptr;
    const json::value* value = nullptr;
  };

  void note_identifiers(const json::value& value) {
    if (value.is_array())
      for (const json::value& item : value.get_array()) note_identifiers(item);
    if (!value.is_object()) return;
    for (const auto& [name, member] : value.get_object()) {
      if (member.is_string() && (name == "$id" || name == "id" || name == "$anchor"))
        identified_.try_emplace({document_, (name == "$anchor" ? "#" : "") + std::string(member.get_string())}, &value);
      note_identifiers(member);
    }
  }

  /// Returns the resolved address as a key of by_address_. Empty if it is too long.
  std::string_view note_address(std::string_view base, std::string_view relative, Located place) {
    std::string address = resolve_uri(base, relative);
    if (address.size() > address_bytes_max) return {};
    return by_address_.try_emplace(std::move(address), place).first->first;
  }

  /// A document is found under each of its names, which are relative to the schema's `$id`.
  void note_addresses_of(const Document& given, const json::value& document, const std::string& root_base) {
    std::string_view base;
    for (const std::string& name : given.names)
      base = note_address(root_base, name, {.document = &document, .value = &document});
    note_addresses(document, document, base);
  }

  /// `base` is a key of by_address_, or empty.
  void note_addresses(const json::value& document, const json::value& value, std::string_view base) {
    if (value.is_array())
      for (const json::value& item : value.get_array()) note_addresses(document, item, base);
    if (!value.is_object()) return;
    if (const std::string_view own = identifier_of(value); !own.empty() && !own.starts_with('#'))
      base = note_address(base, own, {.document = &document, .value = &value});
    if (const json::value* reference = value.get_object().if_contains("$ref")) bases_[reference] = base;
    for (const auto& [name, member] : value.get_object()) note_addresses(document, member, base);
  }

  /// Null if the `$ref`, resolved against the `$id` around it, is no known address. It sets document_.
  const json::value* find_by_address(const json::value& reference) {
    const auto found = by_address_.find(resolve_uri(bases_[&reference], reference.get_string()));
    if (found == by_address_.end()) return nullptr;
    document_ = found->second.document;
    return found->second.value;
  }

  /// It sets document_ to that of the target. A name that is spelled as the `$ref` comes before a resolved one.
  Result<const json::value*> find_target(const json::value& keyword) {
    const std::string_view reference = keyword.get_string();
    const std::string address(reference.substr(0, reference.find('#')));
    const std::string_view fragment = reference.substr(std::min(reference.size(), address.size() + 1));
    const json::value* target = document_;
    const auto identified = [&](const std::string& name) {
      const auto found = identified_.find({document_, name});
      return found == identified_.end() ? nullptr : found->second;
    };
    const auto named =
        by_name_.find(address.starts_with("./") && !by_name_.contains(address) ? address.substr(2) : address);
    if (!address.empty()) target = named == by_name_.end() ? identified(address) : document_ = named->second;
    if (target == nullptr) target = find_by_address(keyword);
    if (target != nullptr && fragment.starts_with('/')) {
      json::error_code error;
      target = target->find_pointer(percent_decode(fragment, false).value_or("?"), error);
    } else if (target != nullptr && !fragment.empty()) {
      target = identified("#" + std::string(fragment));
    }
    if (target != nullptr) return target;
    return fail(ErrorCode::invalid_argument, "\"{:.200}\" is neither in the schema nor among its references",
                reference);
  }

  Shape& add(Kind kind, const json::object* keywords) {
    return schema_.shapes_.emplace_back(Shape{.kind = kind, .keywords = keywords});
  }

  Result<const Shape*> load(const json::value& value) {
    if (const auto found = loaded_.find(&value); found != loaded_.end()) return found->second;
    if (schema_.shapes_.size() > AvroSchema::types_max)
      return fail(ErrorCode::invalid_argument, "it has more than {} types", AvroSchema::types_max);
    if (value.is_bool()) return loaded_[&value] = &add(value.get_bool() ? Kind::anything : Kind::nothing, nullptr);
    if (!value.is_object()) return fail(ErrorCode::invalid_argument, "a schema is an object or a boolean");
    const json::object& object = value.get_object();
    TRY_STATUS(check_keywords(object));
    TRY(std::vector<const Shape*> demands, load_demands(object));
    if (demands.size() == 1) return loaded_[&value] = demands[0];
    Shape& whole = add(demands.empty() ? Kind::anything : Kind::all, &object);
    whole.parts = std::move(demands);
    return loaded_[&value] = &whole;
  }

  /// Null if the object lacks the keyword.
  Result<const Shape*> load_keyword(const json::object& object, std::string_view name) {
    const json::value* value = object.if_contains(name);
    return value == nullptr ? nullptr : load(*value);
  }

  Status load_parts(const json::array& schemas, Shape& shape) {
    for (const json::value& each : schemas) {
      TRY(const Shape* part, load(each));
      shape.parts.push_back(part);
    }
    return {};
  }

  Result<std::vector<const Shape*>> load_demands(const json::object& object) {
    std::vector<const Shape*> demands;
    const auto demand = [&](Kind kind) -> Shape& {
      Shape& shape = add(kind, &object);
      demands.push_back(&shape);
      return shape;
    };
    if (object.contains("$ref")) unresolved_.emplace_back(&demand(Kind::reference), document_);
    if (object.contains("enum")) demand(Kind::enumeration);
    if (object.contains("const")) demand(Kind::constant);
    if (object.contains("if")) demand(Kind::condition);
    if (object.contains("not")) {
      TRY(const Shape* negated, load_keyword(object, "not"));
      demand(Kind::negation).parts.push_back(negated);
    }
    for (const auto& [name, kind] : {std::pair("allOf", Kind::all), {"anyOf", Kind::any}, {"oneOf", Kind::one}})
      if (object.contains(name)) TRY_STATUS(load_parts(object.at(name).get_array(), demand(kind)));
    const json::value* type = object.if_contains("type");
    if (type != nullptr && type->is_array()) {
      Shape& choice = demand(Kind::any);
      for (const json::value& each : type->get_array()) {
        TRY(const Shape* part, load_type(each, object));
        choice.parts.push_back(part);
      }
    } else if (type != nullptr || !implied_type(object).empty()) {
      TRY(const Shape* only, load_type(type != nullptr ? *type : json::value(implied_type(object)), object));
      demands.push_back(only);
    }
    return demands;
  }

  Result<const Shape*> load_type(const json::value& name, const json::object& object) {
    constexpr std::pair<const char*, Kind> types[] = {
        {"null", Kind::null},     {"boolean", Kind::boolean}, {"number", Kind::number}, {"integer", Kind::number},
        {"string", Kind::string}, {"array", Kind::array},     {"object", Kind::object}};
    const auto* found = std::ranges::find_if(types, [&](const auto& each) { return name == each.first; });
    if (found == std::end(types)) return fail(ErrorCode::invalid_argument, "{:.100} is no type", json::serialize(name));
    if (const auto known = typed_.find({&object, found->first}); known != typed_.end()) return known->second;
    Shape& shape = add(found->second, &object);
    shape.is_integer = name == "integer";
    if (shape.kind == Kind::array) TRY_STATUS(load_items(object, shape));
    if (shape.kind == Kind::object) TRY_STATUS(load_properties(object, shape));
    return typed_[{&object, found->first}] = &shape;
  }

  Status load_items(const json::object& object, Shape& shape) {
    const bool has_prefix = object.contains("prefixItems");
    const json::value* leading = object.if_contains(has_prefix ? "prefixItems" : "items");
    if (leading != nullptr && leading->is_array()) {
      TRY_STATUS(load_parts(leading->get_array(), shape));
    } else {
      TRY(shape.items, load_keyword(object, "items"));
    }
    TRY(shape.additional, load_keyword(object, has_prefix ? "items" : "additionalItems"));
    TRY(shape.unevaluated, load_keyword(object, "unevaluatedItems"));
    return {};
  }

  Status load_properties(const json::object& object, Shape& shape) {
    for (const auto& [keyword, loaded] : {std::pair("properties", &shape.properties),
                                          {"patternProperties", &shape.patterns},
                                          {"dependencies", &shape.dependents},
                                          {"dependentSchemas", &shape.dependents}}) {
      if (!object.contains(keyword)) continue;
      for (const auto& [name, member] : object.at(keyword).get_object()) {
        // That is a list of names, which the comparison reads itself.
        if (loaded == &shape.dependents && member.is_array()) continue;
        TRY((*loaded)[name], load(member));
      }
    }
    TRY(shape.additional, load_keyword(object, "additionalProperties"));
    TRY(shape.unevaluated, load_keyword(object, "unevaluatedProperties"));
    return {};
  }

  JsonSchema& schema_;
  const json::value* document_ = nullptr;  // that is being read
  std::map<std::string, const json::value*> by_name_;
  std::map<std::pair<const json::value*, std::string>, const json::value*> identified_;  // by document and `$id`
  std::map<std::string, Located> by_address_;                                            // by resolved names and `$id`s
  std::map<const json::value*, std::string_view> bases_;                                 // by the value of a `$ref`
  std::map<const json::value*, const Shape*> loaded_;
  std::map<std::pair<const json::object*, std::string_view>, const Shape*> typed_;
  std::vector<std::pair<Shape*, const json::value*>> unresolved_;  // references, and their documents
};

const Shape& Shape::resolved() const {
  constexpr int hops_max = 100;
  const Shape* shape = this;
  for (int hop = 0; hop < hops_max && shape->kind == Kind::reference; ++hop) shape = shape->parts[0];
  return *shape;
}

Result<JsonSchema> JsonSchema::parse(const std::vector<Document>& documents) {
  JsonSchema schema;
  TRY_STATUS(Loader(schema).load_all(documents));
  return schema;
}

std::string sorted_json(const json::value& value) {
  // A number that overflows is parsed as infinite, which JSON cannot spell.
  if (value.is_double()) return fmt::format("{}", std::clamp(value.get_double(), -DBL_MAX, DBL_MAX));
  if (value.is_primitive()) return json::serialize(value);
  std::vector<std::string> items;
  if (value.is_array()) {
    for (const json::value& item : value.get_array()) items.push_back(sorted_json(item));
    return fmt::format("[{}]", fmt::join(items, ","));
  }
  for (const auto& [name, member] : value.get_object())
    items.push_back(json::serialize(name) + ":" + sorted_json(member));
  std::ranges::sort(items);
  return fmt::format("{{{}}}", fmt::join(items, ","));
}

}  // namespace asterism::log::registry
