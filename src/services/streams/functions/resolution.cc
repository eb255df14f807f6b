// Chooses among overloads, and finds common types, by the rules of chapter 10 of PostgreSQL's manual.
#include <algorithm>
#include <functional>

#include "services/streams/functions/registry.h"

namespace asterism::streams {

namespace {

using Candidates = std::vector<const Function*>;

enum class Category : uint8_t { boolean, number, string, point_in_time, time_span, array, other };

Category category_of(Type type) {
  if (is_integer(type) || is_float(type) || type == Type::numeric) return Category::number;
  if (is_timestamp(type) || type == Type::date || type == Type::time) return Category::point_in_time;
  if (is_array(type)) return Category::array;
  if (type == Type::boolean) return Category::boolean;
  if (type == Type::text) return Category::string;
  return type == Type::interval ? Category::time_span : Category::other;
}

bool is_preferred(Type type) {
  using enum Type;
  return type == boolean || type == float8 || type == text || type == timestamptz || type == interval;
}

bool converts_implicitly(Type from, Type to) {
  return from == to || to == Type::unknown || find_cast(from, to, CastContext::implicit) != nullptr;
}

bool accepts(const Function& function, std::span<const Type> arguments) {
  return std::ranges::equal(arguments, function.parameters, converts_implicitly);
}

/// Keeps the candidates with the most arguments of known type that `matches` their parameter.
void keep_best(Candidates& candidates, std::span<const Type> arguments, bool (*matches)(Type, Type)) {
  const auto score_of = [&](const Function* function) {
    size_t score = 0;
    for (size_t i = 0; i < arguments.size(); ++i)
      if (arguments[i] != Type::unknown && matches(arguments[i], function->parameters[i])) ++score;
    return score;
  };
  size_t best = 0;
  for (const Function* function : candidates) best = std::max(best, score_of(function));
  std::erase_if(candidates, [&](const Function* function) { return score_of(function) < best; });
}

bool is_same_type(Type argument, Type parameter) { return argument == parameter; }

bool is_same_or_preferred(Type argument, Type parameter) {
  return argument == parameter || (is_preferred(parameter) && category_of(parameter) == category_of(argument));
}

/// The category that an unknown argument gets: string if a candidate takes that, else the one that all candidates take.
std::optional<Category> category_at(const Candidates& candidates, size_t place) {
  std::optional<Category> agreed = category_of(candidates[0]->parameters[place]);
  for (const Function* function : candidates) {
    const Category category = category_of(function->parameters[place]);
    if (category == Category::string) return category;
    if (category != agreed) agreed.reset();
  }
  return agreed;
}

/// Keeps the candidates that take the chosen category, and its preferred type if any does, at each unknown argument.
void keep_by_categories(Candidates& candidates, std::span<const Type> arguments) {
  Candidates kept = candidates;
  for (size_t i = 0; i < arguments.size(); ++i) {
    if (arguments[i] != Type::unknown) continue;
    const auto category = category_at(candidates, i);
    if (!category) return;  // the rule needs a category for every unknown argument
    const auto takes_category = [&](const Function* each) { return category_of(each->parameters[i]) == category; };
    const auto takes_preferred = [&](const Function* each) {
      return takes_category(each) && is_preferred(each->parameters[i]);
    };
    if (std::ranges::any_of(candidates, takes_preferred))
      std::erase_if(kept, std::not_fn(takes_preferred));
    else
      std::erase_if(kept, std::not_fn(takes_category));
  }
  if (!kept.empty()) candidates = std::move(kept);
}

/// If all known arguments have one type, the arguments with that type in the place of the unknown ones.
std::vector<Type> assume_one_type(std::span<const Type> arguments) {
  Type known = Type::unknown;
  for (const Type argument : arguments) {
    if (argument == Type::unknown) continue;
    if (known != Type::unknown && known != argument) return {arguments.begin(), arguments.end()};
    known = argument;
  }
  std::vector<Type> assumed(arguments.size(), known);
  return assumed;
}

bool takes_array(const Function* function) { return std::ranges::any_of(function->parameters, is_array); }

/// No candidate if none accepts the arguments, and several if the call is ambiguous.
Candidates best_overloads(std::string_view name, std::span<const Type> arguments, bool is_operator) {
  Candidates candidates = Registry::get().overloads(name, arguments.size());
  const std::vector<Type> assumed = assume_one_type(arguments);
  for (const Function* function : candidates)
    if (std::ranges::equal(function->parameters, is_operator ? assumed : arguments)) return {function};
  std::erase_if(candidates, [&](const Function* function) { return !accepts(*function, arguments); });
  // A literal becomes an array only beside an array, or where nothing else fits.
  if (std::ranges::none_of(arguments, is_array) && !std::ranges::all_of(candidates, takes_array))
    std::erase_if(candidates, takes_array);
  keep_best(candidates, arguments, is_same_type);
  keep_best(candidates, arguments, is_same_or_preferred);
  if (candidates.size() > 1) keep_by_categories(candidates, arguments);
  Candidates accepting = candidates;
  std::erase_if(accepting, [&](const Function* function) { return !accepts(*function, assumed); });
  return accepting.size() == 1 ? accepting : candidates;
}

std::unexpected<SqlError> with_hint(std::unexpected<SqlError> failure, std::string_view hint) {
  failure.error().hint = fmt::format("{} You might need to add explicit type casts.", hint);
  return failure;
}

}  // namespace

SqlResult<const Function*> resolve_function(std::string_view name, std::span<const Type> arguments) {
  if (arguments.size() > arguments_max)
    return sql_error(sqlstate::too_many_arguments, "cannot pass more than {} arguments to a function", arguments_max);
  std::vector<Type> types(arguments.begin(), arguments.end());
  if (name == "greatest" || name == "least") {
    TRY(const Type common, common_type(arguments, name == "least" ? "LEAST" : "GREATEST"));
    std::ranges::fill(types, common);
  }
  const Candidates found = best_overloads(name, types, false);
  if (found.size() == 1) return found[0];
  // A type's name casts, as in date(x).
  if (const auto target = type_named(name); target && types.size() == 1)
    if (const Function* cast = find_cast(types[0], *target, CastContext::explicit_cast)) return cast;

  std::string listed;
  for (const Type type : types) listed += fmt::format("{}{}", listed.empty() ? "" : ", ", name_of(type));
  if (found.empty())
    return with_hint(sql_error(sqlstate::undefined_function, "function {}({}) does not exist", name, listed),
                     "No function matches the given name and argument types.");
  return with_hint(sql_error(sqlstate::ambiguous_function, "function {}({}) is not unique", name, listed),
                   "Could not choose a best candidate function.");
}

SqlResult<const Function*> resolve_operator(std::string_view name, std::span<const Type> arguments) {
  // Of the operators of arrays, only || casts the elements.
  const bool are_unlike_arrays = name != "||" && arguments.size() == 2 && is_array(arguments[0]) &&
                                 is_array(arguments[1]) && arguments[0] != arguments[1];
  const Candidates found = are_unlike_arrays ? Candidates() : best_overloads(name, arguments, true);
  if (found.size() == 1) return found[0];
  std::string call(name);
  if (arguments.size() > 1) call = fmt::format("{} {}", name_of(arguments.front()), call);
  if (!arguments.empty()) call = fmt::format("{} {}", call, name_of(arguments.back()));
  if (found.empty())
    return with_hint(sql_error(sqlstate::undefined_function, "operator does not exist: {}", call),
                     "No operator matches the given name and argument types.");
  return with_hint(sql_error(sqlstate::ambiguous_function, "operator is not unique: {}", call),
                   "Could not choose a best candidate operator.");
}

SqlResult<Type> common_type(std::span<const Type> types, std::string_view construct) {
  Type common = Type::unknown;
  for (const Type type : types) {
    if (type == Type::unknown || type == common) continue;
    // Within a category, the implicit casts put the types in a line.
    if (converts_implicitly(common, type))
      common = type;
    else if (!converts_implicitly(type, common))
      return sql_error(sqlstate::datatype_mismatch, "{} types {} and {} cannot be matched", construct, name_of(common),
                       name_of(type));
  }
  return common == Type::unknown ? Type::text : common;
}

}  // namespace asterism::streams
