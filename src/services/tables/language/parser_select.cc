#include "services/tables/language/parser_impl.h"

namespace asterism::cql {

/// JSON and DISTINCT are also names: they are flags only where a selector follows.
bool Parser::is_flag() const {
  Token after = peek();
  switch (after.kind) {
    case Token::Kind::symbol:
      return after.is('*') || after.is('{') || after.is('(') || after.is('-') || after.is(':');
    case Token::Kind::word:
      return !after.is(Keyword::k_as) && !after.is(Keyword::k_from);
    case Token::Kind::end:
    case Token::Kind::bad:
      return false;
    default:
      return true;
  }
}

bool Parser::select(Select& out) {
  advance();
  if (token_.is(Keyword::k_json) && is_flag()) {
    out.json = true;
    advance();
  }
  if (token_.is(Keyword::k_distinct) && is_flag()) {
    out.distinct = true;
    advance();
  }
  if (!accept('*') && !selectors(out.selectors)) return false;
  if (!expect(Keyword::k_from) || !qualified(out.table)) return false;
  if (token_.is(Keyword::k_where) && !where(out.where)) return false;
  return select_tail(out);
}

bool Parser::select_tail(Select& out) {
  if (accept(Keyword::k_group)) {
    if (!expect(Keyword::k_by)) return false;
    do {
      if (token_.is_name() && peek().is('(')) {
        if (!selector(out.group_by_call.emplace())) return false;
        break;
      }
      if (!name(out.group_by.emplace_back())) return false;
    } while (accept(','));
  }
  if (accept(Keyword::k_order)) {
    if (!expect(Keyword::k_by)) return false;
    do {
      Ordering& ordering = out.order_by.emplace_back();
      ordering.at = token_.at;
      if (!name(ordering.column)) return false;
      if (token_.kind == Token::Kind::word && token_.content() == "ann") {
        advance();
        if (!expect(Keyword::k_of) || !term(ordering.nearest_to.emplace())) return false;
      }
      ordering.descending = accept(Keyword::k_desc);
      if (!ordering.descending) accept(Keyword::k_asc);
    } while (accept(','));
  }
  if (accept(Keyword::k_per)) {
    if (!expect(Keyword::k_partition) || !expect(Keyword::k_limit) || !integer_or_marker(out.per_partition_limit)) {
      return false;
    }
  }
  if (accept(Keyword::k_limit) && !integer_or_marker(out.limit)) return false;
  if (accept(Keyword::k_allow)) {
    if (!expect(Keyword::k_filtering)) return false;
    out.allow_filtering = true;
  }
  return true;
}

bool Parser::selectors(std::vector<Selector>& out) {
  do {
    Selector& one = out.emplace_back();
    if (!selector(one)) return false;
    if (accept(Keyword::k_as) && !name(one.alias)) return false;
  } while (accept(','));
  return true;
}

void Parser::combine(Selector& left, char op, Selector right) {
  Selector whole;
  whole.kind = Selector::Kind::operation;
  whole.at = left.at;
  whole.name = op;
  whole.arguments.push_back(std::move(left));
  whole.arguments.push_back(std::move(right));
  left = std::move(whole);
}

bool Parser::selector(Selector& out) {
  Nested nested(*this);
  return !nested.too_deep() && chain(out, "+-", &Parser::selector_product);
}

bool Parser::selector_product(Selector& out) { return chain(out, "*/%", &Parser::selector_postfix); }

bool Parser::selector_postfix(Selector& out) {
  if (!selector_simple(out)) return false;
  for (int chained = 0; token_.is('[') || token_.is('.'); ++chained) {
    if (chained + depth_ > limits_.max_depth) {
      return refuse(ErrorCode::too_large, fmt::format("nested deeper than {} levels", limits_.max_depth), token_.at);
    }
    Selector whole;
    whole.at = out.at;
    if (accept('.')) {
      whole.kind = Selector::Kind::field;
      if (!name(whole.name)) return false;
    } else if (!selector_brackets(whole)) {
      return false;
    }
    whole.arguments.push_back(std::move(out));
    out = std::move(whole);
    if (!check_height(out)) return false;
  }
  return true;
}

/// [key], [from..to], [from..] or [..to]
bool Parser::selector_brackets(Selector& out) {
  advance();
  out.kind = Selector::Kind::element;
  if (token_.kind != Token::Kind::range && !term(out.constant.emplace())) return false;
  if (!accept(Token::Kind::range)) return expect(']');
  out.kind = Selector::Kind::slice;
  if (out.constant && accept(']')) return true;
  return term(out.slice_end.emplace()) && expect(']');
}

bool Parser::selector_simple(Selector& out) {
  if (!count_term()) return false;
  out.at = token_.at;
  if (token_.is(Keyword::k_cast) && peek().is('(')) {
    advance();
    advance();
    out.kind = Selector::Kind::cast;
    return selector(out.arguments.emplace_back()) && expect(Keyword::k_as) && type(out.type) && expect(')');
  }
  if (token_.is(Keyword::k_token)) return selector_function(out, "");
  if (token_.is('-') && !takes_sign(peek())) return selector_negative(out);
  if (token_.is('(')) return is_hint() ? selector_hint(out) : selector_parentheses(out);
  if (token_.is('[')) return selector_list(out);
  if (token_.is('{')) return selector_braces(out);
  if (!token_.is_name()) {
    out.kind = Selector::Kind::term;
    return simple_term(out.constant.emplace());
  }
  if (peek().is('(')) return selector_function(out, "");
  if (!name(out.name)) return false;
  if (token_.is('.')) {
    // keyspace.function(…), or a column's field
    Lexer ahead = lexer_;
    ahead.next();
    if (ahead.next().is('(')) {
      advance();
      return selector_function(out, std::move(out.name));
    }
  }
  out.kind = Selector::Kind::column;
  return true;
}

bool Parser::selector_negative(Selector& out) {
  Nested nested(*this);
  if (nested.too_deep() || !count_operator()) return false;
  advance();
  out.kind = Selector::Kind::operation;
  out.name = "-";
  return selector_postfix(out.arguments.emplace_back());
}

/// Whether a type follows the opening parenthesis.
bool Parser::is_hint() const {
  Lexer ahead = lexer_;
  const Token first = ahead.next();
  Token after = ahead.next();
  if (after.is('<') || (is_type_name(first.keyword) && after.is(')'))) return true;
  if (after.is('.') && ahead.next().is_name()) after = ahead.next();
  if (!first.is_name() || !after.is(')')) return false;
  // A name in parentheses is a user-defined type if a value follows, and a column otherwise.
  const Token value = ahead.next();
  return value.is('{') || value.is(':') || value.is(Keyword::k_null) || value.kind == Token::Kind::question;
}

/// (int) ? or (int) a
bool Parser::selector_hint(Selector& out) {
  Nested nested(*this);
  if (nested.too_deep()) return false;
  advance();
  if (!type(out.type) || !expect(')')) return false;
  Selector inner;
  if (token_.is('(') && out.type.text.contains('<')) {
    // A tuple, even with one field.
    inner.at = token_.at;
    advance();
    if (!selector(inner.arguments.emplace_back()) || !selector_items(inner, Term::Kind::tuple, ')')) return false;
  } else if (!selector_simple(inner)) {
    return false;
  }
  if (inner.kind != Selector::Kind::term) {
    out.kind = Selector::Kind::hint;
    out.arguments.push_back(std::move(inner));
    return true;
  }
  out.kind = Selector::Kind::term;
  Term& hint = out.constant.emplace();
  hint.kind = Term::Kind::hint;
  hint.at = out.at;
  hint.text = out.type.text;
  hint.items.push_back(std::move(*inner.constant));
  return true;
}

bool Parser::selector_function(Selector& out, std::string keyspace) {
  bool count = token_.is(Keyword::k_count);
  out.kind = Selector::Kind::function;
  out.name_keyspace = std::move(keyspace);
  out.name = token_.content();
  advance();
  if (!expect('(')) return false;
  if (count && token_.is('*')) {
    advance();
    out.kind = Selector::Kind::count_all;
    return expect(')');
  }
  if (count && is_constant() && !token_.is(Keyword::k_null) && peek().is(')')) {
    advance();
    out.kind = Selector::Kind::count_all;
    return expect(')');
  }
  if (out.name == "count_rows" || out.name == "countrows") {
    out.kind = Selector::Kind::count_all;
    return expect(')');
  }
  if (accept(')')) return true;
  do {
    if (!selector(out.arguments.emplace_back())) return false;
  } while (accept(','));
  return expect(')');
}

}  // namespace asterism::cql
