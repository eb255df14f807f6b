#include "services/tables/language/parser_impl.h"

namespace asterism::cql {

bool Parser::create_view(CreateView& out) {
  if (!expect(Keyword::k_view) || !if_not_exists(out.shape.if_not_exists) || !qualified(out.view)) return false;
  if (!expect(Keyword::k_as) || !expect(Keyword::k_select)) return false;
  if (!accept('*') && !selectors(out.selectors)) return false;
  if (!expect(Keyword::k_from) || !qualified(out.base)) return false;
  if (token_.is(Keyword::k_where) && !where(out.where)) return false;
  if (!token_.is(Keyword::k_primary)) return mismatched("K_PRIMARY");
  if (!primary_key(out.shape)) return false;
  if (!accept(Keyword::k_with)) return true;
  do {
    if (!table_property(out.shape)) return false;
  } while (accept(Keyword::k_and));
  return true;
}

bool Parser::alter_view(AlterView& out) {
  if (!expect(Keyword::k_view) || !if_exists(out.if_exists) || !qualified(out.view)) return false;
  return expect(Keyword::k_with) && options(out.options);
}

bool Parser::drop_view(DropView& out) {
  return expect(Keyword::k_view) && if_exists(out.if_exists) && qualified(out.view);
}

}  // namespace asterism::cql
