#include "services/streams/functions/registry.h"

#include <algorithm>

#include "services/streams/functions/key_bits.h"
#include "services/streams/types/scan.h"

namespace asterism::streams {

const Function* Variadic::instance(size_t count) const {
  if (count < shortest_.parameters.size() || count > arguments_max) return nullptr;
  if (count == shortest_.parameters.size()) return &shortest_;
  const Function* existing = instances_[count].load();
  if (existing != nullptr) return existing;
  auto created = std::make_unique<Function>(shortest_);
  // Without any parameter, the function takes arguments of any type.
  created->parameters.resize(count, shortest_.parameters.empty() ? Type::unknown : shortest_.parameters.back());
  const bool is_first = instances_[count].compare_exchange_strong(existing, created.get());
  return is_first ? created.release() : existing;
}

Registry::Registry() {
  add_casts(*this);
  add_comparisons(*this);
  add_arithmetic(*this);
  add_mathematics(*this);
  add_strings(*this);
  add_encodings(*this);
  add_like(*this);
  add_regular_expressions(*this);
  add_time_arithmetic(*this);
  add_time_fields(*this);
  add_window_clocks(*this);
  add_to_char(*this);
  add_to_timestamp(*this);
  add_json(*this);
  add_sets(*this);
  add_catalog_texts(*this);
  add_time_of_day(*this);
  add_arrays(*this);
  add_further_mathematics(*this);
  add_statistics(*this);
  add_further_strings(*this);
  add_regular_searches(*this);
  add_number_to_char(*this);
  add_interval_to_char(*this);
  add_overlaps(*this);
  add_json_edits(*this);
}

const Registry& Registry::get() {
  // Never destroyed, since other threads may still evaluate while the process exits.
  static const auto* const registry = new Registry();
  return *registry;
}

Function& Registry::add(std::string_view name, std::initializer_list<Type> parameters, Type result,
                        Function::Body body) {
  return add(name, std::span(parameters), result, body);
}

Function& Registry::add(std::string_view name, std::span<const Type> parameters, Type result, Function::Body body) {
  functions_.push_back(
      {.name = name, .parameters = {parameters.begin(), parameters.end()}, .result = result, .body = body});
  by_name_[name].fixed.push_back(&functions_.back());
  return functions_.back();
}

void Registry::add_total(std::string_view name, std::initializer_list<Type> parameters, Type result,
                         Function::Body body) {
  add(name, parameters, result, body).may_fail = false;
}

void Registry::add_variadic(Function shortest) {
  const Variadic& added = variadics_.emplace_back(std::move(shortest));
  by_name_[added.shortest().name].variadic.push_back(&added);
}

Function& Registry::add_cast(Type from, Type to, CastContext context, Function::Body body) {
  functions_.push_back({.name = "cast", .parameters = {from}, .result = to, .body = body});
  casts_[place_of(from)][place_of(to)] = {.function = &functions_.back(), .context = context};
  return functions_.back();
}

std::vector<const Function*> Registry::overloads(std::string_view name, size_t count) const {
  const auto named = by_name_.find(name);
  if (named == by_name_.end()) return {};
  std::vector<const Function*> found;
  for (const Function* function : named->second.fixed)
    if (function->parameters.size() == count) found.push_back(function);
  for (const Variadic* variadic : named->second.variadic)
    if (const Function* function = variadic->instance(count)) found.push_back(function);
  return found;
}

std::vector<std::string_view> Registry::names() const {
  std::vector<std::string_view> all;
  for (const auto& [name, named] : by_name_) all.push_back(name);
  return all;
}

SqlResult<Value> checked_text(std::string&& text) {
  TRY_STATUS(check_value_size(text.size()));
  return std::move(text);
}

SqlResult<Value> text_value(std::string_view text) { return checked_text(std::string(text)); }

std::string Function::signature() const {
  std::string text(name);
  text += '(';
  for (const Type parameter : parameters) {
    if (text.back() != '(') text += ',';
    text += short_name_of(parameter);
  }
  text += ')';
  text += short_name_of(result);
  return text;
}

const Function& key_bit_function() {
  static const auto* const function = new Function{
      .name = "has_key_bit",
      .parameters = {Type::int8, Type::bytea},
      .result = Type::boolean,
      .may_fail = false,
      .body = [](const Function&, Arguments in) -> SqlResult<Value> { return has_key_bit(in.integer(0), in.text(1)); }};
  return *function;
}

const Function* function_with(std::string_view signature) {
  const size_t open = signature.find('(');
  const size_t close = signature.rfind(')');
  if (close == std::string_view::npos || open > close) return nullptr;
  const std::string_view name = signature.substr(0, open);
  const std::string_view parameters = signature.substr(open + 1, close - open - 1);
  if (name == "cast") {
    const auto from = type_named(parameters);
    const auto to = type_named(signature.substr(close + 1));
    return from && to ? Registry::get().cast(*from, *to).function : nullptr;
  }
  if (name == key_bit_function().name) return &key_bit_function();
  const size_t count = parameters.empty() ? 0 : std::ranges::count(parameters, ',') + 1;
  for (const Function* function : Registry::get().overloads(name, count))
    if (function->signature() == signature) return function;
  return nullptr;
}

const Function* find_cast(Type from, Type to, CastContext context) {
  const Registry::Cast& cast = Registry::get().cast(from, to);
  return cast.context <= context ? cast.function : nullptr;
}

}  // namespace asterism::streams
