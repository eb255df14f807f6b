#include "services/tables/cql/plan/expression.h"

#include <algorithm>
#include <map>

#include "engine/base/ascii.h"
#include "engine/base/work.h"
#include "services/tables/cql/plan/plan.h"
#include "services/tables/language/literal.h"

namespace asterism::cql {

using tables::validate;

Answer<void> MarkerSpecs::set(uint32_t marker, std::string keyspace, std::string table, std::string name,
                              const DataType& type) {
  ASSERT(marker < specs_.size());
  if (const std::string& own = markers_[marker].name; !own.empty()) name = own;
  TRY(wire::WireType expanded, expand(type));
  specs_[marker] = {std::move(keyspace), std::move(table), std::move(name), std::move(expanded)};
  return {};
}

Answer<wire::WireType> MarkerSpecs::expand(const DataType& type) {
  if (type.mentions(TypeKind::udt) || type.mentions(TypeKind::vector)) user_type_bytes_ += type.expanded_bytes();
  if (user_type_bytes_ > user_type_bytes_max)
    return invalid("The user types of markers and results expand to more than {} bytes", user_type_bytes_max);
  return wire::wire_type_of(type);
}

// ---------------------------------------------------------------------------------------------------- evaluation

Answer<wire::Value> Expression::evaluate(const Bindings& bindings) const {
  switch (kind) {
    case Kind::constant:
      return wire::Value::of(bytes);
    case Kind::null:
      return wire::Value::null();
    case Kind::marker: {
      if (marker >= bindings.values.size()) return invalid("Invalid amount of bind variables");
      const wire::Value& bound = bindings.values[marker];
      if (bound.kind != wire::Value::Kind::value) return bound;
      if (auto valid = validate(type, bound.bytes); !valid) {
        return invalid("Invalid value for {} of type {}: {}", what, type.to_string(), valid.error().message);
      }
      if (type.mentions(TypeKind::set) || type.mentions(TypeKind::map)) {
        return wire::Value::of(bindings.arena.keep(normalize(type, bound.bytes)));
      }
      return bound;
    }
    case Kind::collection:
      return literal == Term::Kind::udt ? evaluate_fields(bindings) : evaluate_collection(bindings);
    case Kind::function:
      return evaluate_call(bindings);
  }
  return wire::Value::null();
}

Answer<wire::Value> Expression::evaluate_call(const Bindings& bindings) const {
  std::vector<MaybeView> arguments;
  for (const Expression& item : items) {
    TRY(wire::Value value, item.evaluate(bindings));
    if (value.kind == wire::Value::Kind::unset) {
      return invalid("Invalid unset value for argument in call to function {}", function->name);
    }
    if (item.kind != Kind::function) TRY_STATUS(bindings.functions.charge(value.bytes.size()));
    arguments.push_back(value.kind == wire::Value::Kind::value ? MaybeView(value.bytes) : std::nullopt);
  }
  TRY(MaybeBytes result, function->call(bindings.functions, arguments));
  TRY_STATUS(bindings.functions.charge(result ? result->size() : 0));
  if (!result) return wire::Value::null();
  return wire::Value::of(bindings.arena.keep(std::move(*result)));
}

Answer<wire::Value> Expression::evaluate_collection(const Bindings& bindings) const {
  Term term;
  term.kind = literal;
  for (const Expression& item : items) {
    TRY(wire::Value value, item.evaluate(bindings));
    if (value.kind == wire::Value::Kind::unset) return invalid("Invalid unset value for {}", what);
    if (value.kind == wire::Value::Kind::null) {
      term.items.emplace_back();
    } else {
      term.items.push_back(Term::value(Bytes(value.bytes)));
    }
  }
  TRY(Bytes made, answer(to_bytes(type, term, what)));
  if (type.mentions(TypeKind::udt)) TRY_STATUS(bindings.functions.charge(made.size()));
  return wire::Value::of(bindings.arena.keep(std::move(made)));
}

Answer<wire::Value> Expression::evaluate_fields(const Bindings& bindings) const {
  std::vector<MaybeView> values(type.arguments().size());
  for (size_t i = 0; i < items.size(); ++i) {
    TRY(const wire::Value value, items[i].evaluate(bindings));
    // The assignment of a column that is not frozen deletes all fields first, so unset is null there.
    if (value.kind == wire::Value::Kind::unset && type.frozen()) {
      return invalid("Invalid unset value for field '{}' of user defined type {}", type.names().fields[fields[i]],
                     type.names().name);
    }
    values[fields[i]] = value.kind == wire::Value::Kind::value ? MaybeView(value.bytes) : std::nullopt;
  }
  Bytes made = join_collection(TypeKind::udt, values);
  TRY_STATUS(bindings.functions.charge(made.size()));
  return wire::Value::of(bindings.arena.keep(std::move(made)));
}

// ------------------------------------------------------------------------------------------------------- planning

namespace {

std::string_view bare_name(std::string_view name) {
  const size_t dot = name.find('.');
  if (dot == std::string_view::npos) return name;
  return name.substr(0, dot) == "system" ? name.substr(dot + 1) : name;
}

/// Types each term once, however many calls are around it.
class TermArguments {
 public:
  TermArguments(const tables::Table* table, const MarkerSpecs& specs) : table_(table), specs_(specs) {}

  Argument of(const Term& term) {
    if (term.items.empty()) return find(term);
    if (const auto known = known_.find(&term); known != known_.end()) return known->second;
    return known_[&term] = find(term);
  }

  std::vector<Argument> of_items(const Term& term) {
    std::vector<Argument> items;
    for (const Term& item : term.items) items.push_back(of(item));
    return items;
  }

 private:
  Argument find(const Term& term) {
    if (term.kind == Term::Kind::function || term.kind == Term::Kind::operation) return of_call(term);
    if (is_parenthesized(term)) {
      Argument inner = of(term.items[0]);
      inner.parenthesized = true;
      return inner;
    }
    Argument found{.term = &term};
    if (term.kind == Term::Kind::udt) return found;
    if (term.kind == Term::Kind::hint) {
      const auto type = specs_.parse_type(term.text);
      if (type) return {.kind = Argument::Kind::typed, .type = *type, .term = &term};
      return found;
    }
    if (term.kind != Term::Kind::null && !mentions_variables(term)) found.kind = Argument::Kind::literal;
    found.type = term.items.empty() ? constant_type(term) : collection_type(term.kind, of_items(term));
    return found;
  }

  Argument of_call(const Term& term) {
    const std::vector<Argument> items = of_items(term);
    const auto function = resolve_call({.name = bare_name(term.text), .arguments = items, .table = table_});
    // A receiver may still decide the call. If not, the error is reported when the call is planned.
    if (!function) return {.term = &term};
    // 2 * 3 and abs(2) prefer int, but are computed in any type of numbers that is wanted.
    const DataType& result = (*function)->result;
    const bool keeps_type = std::ranges::count((*function)->arguments, result) > 0;
    const auto adapts = [](const Argument& item) { return item.kind != Argument::Kind::typed; };
    if (is_number(result.kind()) && keeps_type && std::ranges::any_of(items, adapts)) {
      return {.kind = Argument::Kind::number, .type = result, .term = &term};
    }
    return {.kind = Argument::Kind::typed, .type = result, .term = &term};
  }

  const tables::Table* table_;
  const MarkerSpecs& specs_;
  std::map<const Term*, Argument> known_;
};

class ExpressionMaker {
 public:
  ExpressionMaker(const tables::Table* table, MarkerSpecs& specs) : specs_(specs), arguments_(table, specs) {}
  Answer<Expression> make(const Term& term, const Receiver& receiver);

 private:
  Answer<Expression> make_collection(const Term& term, const Receiver& receiver);
  Answer<Expression> make_fields(const Term& term, const Receiver& receiver);
  Answer<Expression> make_call(const Term& term, const Receiver& receiver);

  MarkerSpecs& specs_;
  TermArguments arguments_;
};

Answer<Expression> ExpressionMaker::make_collection(const Term& term, const Receiver& receiver) {
  const DataType& type = receiver.type;
  const bool fits = (type.kind() == TypeKind::list && term.kind == Term::Kind::list) ||
                    (type.is_vector() && term.kind == Term::Kind::list) ||
                    (type.kind() == TypeKind::set && term.kind == Term::Kind::set) ||
                    (type.kind() == TypeKind::map && term.kind == Term::Kind::map) ||
                    (type.kind() == TypeKind::tuple && term.kind == Term::Kind::tuple);
  if (!fits) {
    return invalid("Invalid collection literal for {} of type {}", receiver.name, type.to_string());
  }
  const auto arguments = type.arguments();
  if (type.kind() == TypeKind::tuple && term.items.size() > arguments.size()) {
    return invalid("Invalid tuple literal for {}: too many elements. Type {} expects {} but got {}", receiver.name,
                   type.to_string(), arguments.size(), term.items.size());
  }
  Expression made;
  made.kind = Expression::Kind::collection;
  made.type = type;
  made.what = receiver.name;
  made.literal = term.kind;
  made.items.reserve(term.items.size());
  for (size_t i = 0; i < term.items.size(); ++i) {
    Receiver item{receiver.table, receiver.name, arguments[i % arguments.size()]};
    if (type.kind() == TypeKind::map) {
      item.name = fmt::format("{}({})", i % 2 == 0 ? "key" : "value", receiver.name);
    } else if (type.kind() == TypeKind::tuple) {
      item.name = fmt::format("{}[{}]", receiver.name, i);
    } else {
      item.name = fmt::format("value({})", receiver.name);
    }
    TRY(Expression expression, make(term.items[i], item));
    if (expression.kind == Expression::Kind::null && type.kind() != TypeKind::tuple) {
      return invalid("null is not supported inside collections");
    }
    made.items.push_back(std::move(expression));
  }
  return made;
}

/// Also a constant literal is built at each execution, where the bytes of its omitted fields count as work.
Answer<Expression> ExpressionMaker::make_fields(const Term& term, const Receiver& receiver) {
  const DataType& type = receiver.type;
  if (!type.is_user_type())
    return invalid("Invalid user type literal for {} of type {}", receiver.name, type.to_string());
  Expression made;
  made.kind = Expression::Kind::collection;
  made.type = type;
  made.literal = term.kind;
  for (size_t i = 0; i < term.items.size(); ++i) {
    const std::string& name = term.names[i];
    const auto position = type.find_field(name);
    if (!position) return invalid("Unknown field '{}' in value of user defined type {}", name, type.names().name);
    const Receiver field{receiver.table, receiver.name + "." + name, type.arguments()[*position]};
    TRY(Expression item, make(term.items[i], field));
    made.items.push_back(std::move(item));
    made.fields.push_back(static_cast<uint16_t>(*position));
  }
  return made;
}

Answer<Expression> ExpressionMaker::make_call(const Term& term, const Receiver& receiver) {
  const std::vector<Argument> arguments = arguments_.of_items(term);
  const Call wanted{
      .name = bare_name(term.text), .arguments = arguments, .table = receiver.table, .receiver = &receiver.type};
  TRY(const FunctionPtr function, resolve_call(wanted));
  if (!is_assignable(receiver.type, function->result)) {
    return invalid("Type error: cannot assign result of function {} (type {}) to {} (type {})", function->name,
                   function->result.to_string(), receiver.name, receiver.type.to_string());
  }
  Expression call;
  call.kind = Expression::Kind::function;
  call.type = function->result;
  call.what = receiver.name;
  call.function = function;
  for (size_t i = 0; i < term.items.size(); ++i) {
    Receiver argument{receiver.table, fmt::format("arg{}({})", i, function->name), function->arguments[i]};
    TRY(Expression item, make(term.items[i], argument));
    call.items.push_back(std::move(item));
  }
  return call;
}

Answer<Expression> ExpressionMaker::make(const Term& term, const Receiver& receiver) {
  spend_work(2);
  Expression made;
  made.type = receiver.type;
  made.what = receiver.name;
  switch (term.kind) {
    case Term::Kind::null:
      return made;
    case Term::Kind::marker:
      made.kind = Expression::Kind::marker;
      made.marker = term.marker;
      TRY_STATUS(specs_.set(term.marker, receiver.table ? receiver.table->keyspace : "",
                            receiver.table ? receiver.table->name : "", receiver.name, receiver.type));
      return made;
    case Term::Kind::udt:
      return make_fields(term, receiver);
    case Term::Kind::operation:
    case Term::Kind::function:
      return make_call(term, receiver);
    case Term::Kind::hint: {
      TRY(DataType type, specs_.parse_type(term.text));
      if (!is_assignable(receiver.type, type)) {
        return invalid("Cannot assign value of type {} to {} of type {}", type.to_string(), receiver.name,
                       receiver.type.to_string());
      }
      return make(term.items.at(0), {receiver.table, receiver.name, type});
    }
    case Term::Kind::string:
      if (receiver.type.kind() == TypeKind::timestamp && equals_folded(term.text, "now")) {
        // The moment of each execution, not that of preparing.
        Term call;
        call.kind = Term::Kind::function;
        call.text = "currenttimestamp";
        return make_call(call, receiver);
      }
      break;
    default:
      if (is_parenthesized(term) && receiver.type.kind() != TypeKind::tuple) return make(term.items[0], receiver);
      if (!term.items.empty() && mentions_variables(term)) return make_collection(term, receiver);
  }
  made.kind = Expression::Kind::constant;
  TRY(made.bytes, answer(to_bytes(receiver.type, term, receiver.name)));
  return made;
}

}  // namespace

Answer<Expression> make_expression(const Term& term, const Receiver& receiver, MarkerSpecs& specs) {
  return ExpressionMaker(receiver.table, specs).make(term, receiver);
}

Argument term_argument(const Term& term, const tables::Table* table, const MarkerSpecs& specs) {
  return TermArguments(table, specs).of(term);
}

}  // namespace asterism::cql
