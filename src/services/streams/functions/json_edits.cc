// The operators and functions that yield a changed copy of a jsonb, and jsonb_pretty.
#include <set>

#include "services/streams/functions/registry.h"
#include "services/streams/types/formats.h"
#include "services/streams/types/jsonb.h"
#include "services/streams/types/number_text.h"
#include "services/streams/types/work_meter.h"

namespace asterism::streams {

namespace {

/// An array or an object, whose items refer to other texts.
struct JsonContainer {
  explicit JsonContainer(std::string_view json) : is_object(json.starts_with('{')) {
    count_work(json.size() * byte_work);
    for (JsonItems all(json); const auto item = all.next();) items.push_back(*item);
  }

  /// It is not canonical.
  std::string text() const {
    std::string json(1, is_object ? '{' : '[');
    for (const JsonItem& item : items) {
      if (json.size() > 1) json += ',';
      json.append(item.key).append(is_object ? ":" : "").append(item.value);
    }
    return json + (is_object ? '}' : ']');
  }

  const bool is_object;
  std::vector<JsonItem> items;
};

bool is_json_scalar(std::string_view json) { return json_kind_of(json) < JsonKind::array; }

/// What happens at the end of a path.
struct JsonEdit {
  enum class Kind : uint8_t { remove, replace, set, insert_before, insert_after };
  Kind kind = Kind::remove;
  std::string_view value{};
};

/// `index` may be outside the items, where the container lacks the path's last step.
SqlStatus edit_item(JsonContainer& container, int64_t index, std::string_view key, const JsonEdit& edit) {
  using enum JsonEdit::Kind;
  std::vector<JsonItem>& items = container.items;
  const bool exists = index >= 0 && index < std::ssize(items);
  if (exists && edit.kind == remove) items.erase(items.begin() + index);
  if (exists && (edit.kind == replace || edit.kind == set)) items[index].value = edit.value;
  if (edit.kind < (exists ? insert_before : set)) return {};
  if (exists && container.is_object) return sql_error(sqlstate::invalid_parameter_value, "cannot replace existing key");
  const int64_t place =
      std::clamp<int64_t>(index + (exists && edit.kind == insert_after ? 1 : 0), 0, std::ssize(items));
  items.insert(items.begin() + place, {.key = container.is_object ? key : "", .value = edit.value});
  return {};
}

SqlResult<std::string> edited_at(std::string_view json, std::span<const Value> path, const JsonEdit& edit) {
  if (path.empty()) return std::string(json);
  if (is_null(path[0])) return sql_error(sqlstate::null_value_not_allowed, "a path element is null");
  if (is_json_scalar(json)) return std::string(json);
  JsonContainer container(json);
  const auto& step = std::get<std::string>(path[0]);
  const std::string key = json_string_of(step);
  int64_t index = std::ranges::find(container.items, key, &JsonItem::key) - container.items.begin();
  if (!container.is_object) {
    const auto number = parse_integer(Type::int4, step);
    if (!number)
      return sql_error(sqlstate::invalid_text_representation, "path element is not an integer: \"{}\"",
                       excerpt_of(step));
    index = *number < 0 ? *number + std::ssize(container.items) : *number;
  }
  std::string inner;
  if (path.size() == 1) {
    TRY_STATUS(edit_item(container, index, key, edit));
  } else if (index >= 0 && index < std::ssize(container.items)) {
    TRY(inner, edited_at(container.items[index].value, path.subspan(1), edit));
    container.items[index].value = inner;
  }
  return container.text();
}

/// jsonb_set, jsonb_insert and #-.
SqlResult<Value> json_edit_path(const Function& self, Arguments in) {
  using enum JsonEdit::Kind;
  if (is_json_scalar(in.text(0)))
    return sql_error(sqlstate::invalid_parameter_value, "cannot change a path in a scalar");
  JsonEdit edit;
  if (self.name == "jsonb_set") edit = {.kind = in.size() < 4 || in.boolean(3) ? set : replace, .value = in.text(2)};
  if (self.name == "jsonb_insert")
    edit = {.kind = in.size() > 3 && in.boolean(3) ? insert_after : insert_before, .value = in.text(2)};
  TRY(const std::string json, edited_at(in.text(0), elements_of(in[1]), edit));
  return parse_text(Type::jsonb, json);
}

/// The operator - with a key, with several, or with an index.
SqlResult<Value> json_without(const Function& self, Arguments in) {
  if (is_json_scalar(in.text(0))) return sql_error(sqlstate::invalid_parameter_value, "cannot delete from scalar");
  JsonContainer container(in.text(0));
  if (self.parameters[1] == Type::int4) {
    if (container.is_object)
      return sql_error(sqlstate::invalid_parameter_value, "cannot delete from object using integer index");
    TRY_STATUS(edit_item(container, in.integer(1) + (in.integer(1) < 0 ? std::ssize(container.items) : 0), "", {}));
  } else {
    std::set<std::string, std::less<>> keys;
    for (const Value& key : self.parameters[1] == Type::text ? std::span(&in[1], 1) : std::span(elements_of(in[1])))
      if (!is_null(key)) keys.insert(json_string_of(std::get<std::string>(key)));
    std::erase_if(container.items,
                  [&](const JsonItem& item) { return keys.contains(container.is_object ? item.key : item.value); });
  }
  return parse_text(Type::jsonb, container.text());
}

/// With `indent`, each item has its own line, as in jsonb_pretty. Without it, members that are null are left out.
void append_rewritten(std::string_view json, std::optional<size_t> indent, std::string& out) {
  if (is_json_scalar(json)) return (void)out.append(json);
  out += json.front();
  bool is_first = true;
  // It stops early where the result is too long already.
  for (JsonItems items(json);
       const auto item = out.size() <= value_bytes_max && count_work(row_work) ? items.next() : std::nullopt;) {
    if (!indent && !item->key.empty() && item->value == "null") continue;
    if (!std::exchange(is_first, false)) out += indent ? "," : ", ";
    if (indent) out.append("\n").append(*indent + 4, ' ');
    if (!item->key.empty()) out.append(item->key).append(": ");
    append_rewritten(item->value, indent.transform([](size_t outer) { return outer + 4; }), out);
  }
  if (indent) out.append("\n").append(*indent, ' ');
  out += json.back();
}

SqlResult<Value> json_rewritten(const Function& self, Arguments in) {
  std::string out;
  append_rewritten(in.text(0), self.result == Type::text ? std::optional<size_t>(0) : std::nullopt, out);
  return checked_text(std::move(out));
}

}  // namespace

void add_json_edits(Registry& registry) {
  using enum Type;
  for (const Type type : {text, array_of(text), int4}) registry.add("-", {jsonb, type}, jsonb, json_without);
  registry.add("#-", {jsonb, array_of(text)}, jsonb, json_edit_path);
  for (const std::string_view name : {"jsonb_set", "jsonb_insert"}) {
    registry.add(name, {jsonb, array_of(text), jsonb}, jsonb, json_edit_path);
    registry.add(name, {jsonb, array_of(text), jsonb, boolean}, jsonb, json_edit_path);
  }
  for (const std::string_view name : {"jsonb_strip_nulls", "json_strip_nulls"})
    registry.add(name, {jsonb}, jsonb, json_rewritten);
  registry.add("jsonb_pretty", {jsonb}, text, json_rewritten);
}

}  // namespace asterism::streams
