#include <algorithm>

#include "services/tables/language/parser_impl.h"

namespace asterism::cql {

/// The name of a built-in type, such as int, needs quotes here.
bool Parser::user_type_name(QualifiedName& out) {
  out.at = token_.at;
  if (peek().is('.')) {
    if (!name(out.keyspace)) return false;
    advance();
  }
  if (is_type_name(token_.keyword)) return no_alternative();
  constexpr std::string_view reserved[] = {"bitstring", "byte", "complex", "enum", "interval", "macaddr"};
  if (std::ranges::count(reserved, token_.text) > 0)
    return syntax_error(fmt::format("Invalid (reserved) user type name {}", token_.text));
  return name(out.name);
}

bool Parser::field_declaration(FieldDeclaration& out) { return name(out.name) && type(out.type); }

bool Parser::create_type(CreateType& out) {
  if (!if_not_exists(out.if_not_exists) || !user_type_name(out.type) || !expect('(')) return false;
  if (!field_declaration(out.fields.emplace_back())) return false;
  while (accept(',')) {
    if (token_.is(',') || token_.is(')')) continue;  // nothing need follow a comma
    if (!field_declaration(out.fields.emplace_back())) return false;
  }
  return expect(')');
}

bool Parser::alter_type(AlterType& out) {
  if (!if_exists(out.if_exists) || !user_type_name(out.type)) return false;
  if (accept(Keyword::k_add)) return if_not_exists(out.field_if_exists) && field_declaration(out.field);
  if (accept(Keyword::k_alter)) {
    out.action = AlterType::Action::alter_field;
    return name(out.field.name) && expect(Keyword::k_type) && type(out.field.type);
  }
  if (!accept(Keyword::k_rename)) return no_alternative();
  out.action = AlterType::Action::rename;
  if (!if_exists(out.field_if_exists)) return false;
  do {
    auto& [from, to] = out.rename.emplace_back();
    if (!name(from) || !expect(Keyword::k_to) || !name(to)) return false;
  } while (accept(Keyword::k_and));
  return true;
}

bool Parser::drop_type(DropType& out) { return if_exists(out.if_exists) && user_type_name(out.type); }

}  // namespace asterism::cql
