// Literals in the select clause, whose items are selectors: [a, b], {a, b}, {a: b} and (a, b).
#include <algorithm>

#include "services/tables/language/parser_impl.h"

namespace asterism::cql {

namespace {

/// Whether the selector could also stand where terms do: it reads nothing of a row.
bool is_term(const Selector& selector) {
  using Kind = Selector::Kind;
  constexpr std::array kinds = {Kind::term, Kind::function, Kind::cast, Kind::operation, Kind::hint, Kind::parentheses};
  return std::ranges::count(kinds, selector.kind) > 0 && std::ranges::all_of(selector.arguments, is_term);
}

Term to_term(Selector selector) {
  if (selector.kind == Selector::Kind::term) return std::move(*selector.constant);
  Term term;
  term.at = selector.at;
  for (Selector& argument : selector.arguments) term.items.push_back(to_term(std::move(argument)));
  switch (selector.kind) {
    case Selector::Kind::function:
      term.kind = Term::Kind::function;
      term.text = selector.name_keyspace.empty() ? selector.name : selector.name_keyspace + "." + selector.name;
      break;
    case Selector::Kind::cast:
      term.kind = Term::Kind::function;
      term.text = "castas" + selector.type.text;
      break;
    case Selector::Kind::operation:
      term.kind = Term::Kind::operation;
      term.text = selector.name;
      break;
    case Selector::Kind::hint:
      term.kind = Term::Kind::hint;
      term.text = selector.type.text;
      break;
    default:
      term.kind = Term::Kind::tuple;
  }
  return term;
}

/// Whether a literal in braces has the form {name: term, …}.
bool has_only_fields(std::span<const Selector> items) {
  for (size_t i = 0; i < items.size(); i += 2)
    if (items[i].kind != Selector::Kind::column || !is_term(items[i + 1])) return false;
  return true;
}

/// A literal without columns becomes a term, which takes its type from the function that it is passed to.
void finish_literal(Term::Kind kind, Selector& literal) {
  Term& shape = literal.constant.emplace();
  shape.at = literal.at;
  shape.kind = kind == Term::Kind::map && has_only_fields(literal.arguments) ? Term::Kind::udt : kind;
  if (shape.kind != Term::Kind::udt && !std::ranges::all_of(literal.arguments, is_term)) {
    literal.kind = Selector::Kind::literal;
    return;
  }
  literal.kind = Selector::Kind::term;
  for (Selector& item : std::exchange(literal.arguments, {})) {
    if (item.kind == Selector::Kind::column)
      shape.names.push_back(std::move(item.name));
    else
      shape.items.push_back(to_term(std::move(item)));
  }
}

}  // namespace

bool Parser::selector_list(Selector& out) {
  advance();
  if (!token_.is(']') && !selector(out.arguments.emplace_back())) return false;
  return selector_items(out, Term::Kind::list, ']');
}

bool Parser::selector_braces(Selector& out) {
  advance();
  if (!token_.is('}') && !selector(out.arguments.emplace_back())) return false;
  if (!accept(':')) return selector_items(out, Term::Kind::set, '}');
  return selector(out.arguments.emplace_back()) && selector_items(out, Term::Kind::map, '}');
}

/// (a + b), or a tuple
bool Parser::selector_parentheses(Selector& out) {
  advance();
  if (!selector(out.arguments.emplace_back())) return false;
  if (token_.is(',') || out.arguments[0].kind == Selector::Kind::term)
    return selector_items(out, Term::Kind::tuple, ')');
  out.kind = Selector::Kind::parentheses;
  return expect(')');
}

/// What follows the first entry of a literal, up to and with `close`.
bool Parser::selector_items(Selector& out, Term::Kind kind, char close) {
  while (accept(',')) {
    if (!selector(out.arguments.emplace_back())) return false;
    if (kind == Term::Kind::map && (!expect(':') || !selector(out.arguments.emplace_back()))) return false;
  }
  if (!expect(close)) return false;
  finish_literal(kind, out);
  return true;
}

}  // namespace asterism::cql
