#include "services/tables/language/parser_impl.h"

namespace asterism::cql {

bool Parser::indexed_column(CreateIndex::Column& out) {
  using tables::IndexTarget;
  constexpr std::pair<Keyword, IndexTarget> targets[] = {{Keyword::k_values, IndexTarget::values},
                                                         {Keyword::k_keys, IndexTarget::keys},
                                                         {Keyword::k_entries, IndexTarget::entries},
                                                         {Keyword::k_full, IndexTarget::full}};
  for (const auto& [keyword, target] : targets) {
    if (!peek().is('(') || !accept(keyword)) continue;
    out.target = target;
    return expect('(') && name(out.name) && expect(')');
  }
  return name(out.name);
}

bool Parser::create_index(CreateIndex& out) {
  out.custom = accept(Keyword::k_custom);
  if (!expect(Keyword::k_index) || !if_not_exists(out.if_not_exists)) return false;
  if (!token_.is(Keyword::k_on) && !name(out.name)) return false;
  if (!expect(Keyword::k_on) || !qualified(out.table) || !expect('(')) return false;
  if (!token_.is(')')) {
    do {
      if (!count_term() || !indexed_column(out.columns.emplace_back())) return false;
    } while (accept(','));
  }
  if (!expect(')')) return false;
  if (accept(Keyword::k_using)) {
    if (token_.kind != Token::Kind::string) return mismatched("STRING_LITERAL");
    out.class_name = token_.content();
    advance();
  }
  return !accept(Keyword::k_with) || options(out.options);
}

bool Parser::drop_index(DropIndex& out) { return if_exists(out.if_exists) && qualified(out.index); }

}  // namespace asterism::cql
