#include "application/erlang/term_json.h"

#include <boost/json.hpp>
#include <cmath>

#include "application/erlang/external.h"
#include "base/utf8.h"

namespace asterism::application {

namespace {

namespace json = boost::json;

std::string json_text(const Term& term) {
  return term.is(Term::Kind::atom) || term.is(Term::Kind::binary) ? to_utf8(term.text()) : to_string(term);
}

json::value json_value(const Term& term) {
  using enum Term::Kind;
  if (term.is(integer)) return term.number();
  if (term.is(real)) return term.real_number();
  if (term.is_atom("true") || term.is_atom("false")) return term.is_atom("true");
  if (term.is_atom("nil")) return nullptr;
  if (term.is(map)) {
    json::object members;
    for (size_t i = 0; i < term.items().size(); i += 2) members[json_text(term[i])] = json_value(term[i + 1]);
    return members;
  }
  if (!term.is(list) && !term.is(tuple) && !term.is(improper_list)) return json::string(json_text(term));
  json::array elements;
  for (const Term& item : term.items()) elements.push_back(json_value(item));
  return elements;
}

Term json_term(const json::value& value, bool& finite) {
  if (value.is_bool()) return Term::boolean(value.get_bool());
  if (value.is_int64()) return Term::integer(value.get_int64());
  if (value.is_uint64()) return Term::real(static_cast<double>(value.get_uint64()));
  if (value.is_string()) return Term::binary(Bytes(value.get_string()));
  if (value.is_double()) {
    finite = finite && std::isfinite(value.get_double());
    return Term::real(value.get_double());
  }
  if (value.is_array()) {
    std::vector<Term> items;
    for (const json::value& element : value.get_array()) items.push_back(json_term(element, finite));
    return Term::list(std::move(items));
  }
  if (!value.is_object()) return Term::nil();
  std::vector<std::pair<Term, Term>> entries;
  for (const auto& member : value.get_object())
    entries.emplace_back(Term::binary(Bytes(member.key())), json_term(member.value(), finite));
  return Term::map(std::move(entries));
}

}  // namespace

std::string term_to_json(const Term& term) { return json::serialize(json_value(term)); }

Result<Term> term_from_json(std::string_view text) {
  json::error_code error;
  const json::value value = json::parse(text, error);  // 32 levels at most
  if (error) return fail(ErrorCode::invalid_argument, "malformed JSON: {}", error.message());
  return term_from_parsed(value);
}

Result<Term> term_from_parsed(const json::value& value) {
  bool finite = true;
  Term term = json_term(value, finite);
  if (!finite) return fail(ErrorCode::invalid_argument, "a number of the JSON is too large");
  if (term.weight() > message_limits.weight)
    return fail(ErrorCode::too_large, "the JSON takes more than {} MiB in memory", message_limits.weight >> 20);
  return term;
}

}  // namespace asterism::application
