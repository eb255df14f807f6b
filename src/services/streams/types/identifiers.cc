#include "services/streams/types/identifiers.h"

#include <algorithm>

#include "engine/base/ascii.h"
#include "front/sql/tokens.h"

namespace asterism::streams {

const std::string_view sql_keywords =
    " all analyse analyze and any array as asc asymmetric authorization between bigint binary bit boolean both case"
    " cast char character check coalesce collate collation column concurrently constraint create cross current_catalog"
    " current_date current_role current_schema current_time current_timestamp current_user dec decimal default"
    " deferrable desc distinct do else end except exists extract false fetch float for foreign freeze from full grant"
    " greatest group grouping having ilike in initially inner inout int integer intersect interval into is isnull join"
    " lateral leading least left like limit localtime localtimestamp national natural nchar none normalize not notnull"
    " null nullif numeric offset on only or order out outer overlaps overlay placing position precision primary real"
    " references returning right row select session_user setof similar smallint some substring symmetric table"
    " tablesample then time timestamp to trailing treat trim true union unique user using values varchar variadic"
    " verbose when where window with xmlattributes xmlconcat xmlelement xmlexists xmlforest xmlnamespaces xmlparse"
    " xmlpi xmlroot xmlserialize xmltable ";

std::string quoted_identifier(std::string_view name) {
  const auto is_plain = [](char c) { return (c >= 'a' && c <= 'z') || is_digit(c) || c == '_'; };
  const bool is_word = !name.empty() && !is_digit(name[0]) && std::ranges::all_of(name, is_plain);
  if (is_word && !sql_keywords.contains(" " + std::string(name) + " ")) return std::string(name);
  return postgres_sql::in_quotes(name, '"');
}

std::optional<std::vector<std::string>> split_identifiers(std::string_view text, char separator) {
  constexpr size_t names_max = 1000;
  const auto skip_spaces = [&] { text.remove_prefix(std::min(text.size(), text.find_first_not_of(" \t\r\n"))); };
  const char ends[] = {separator, ' ', '\t', '\r', '\n', '\0'};
  std::vector<std::string> names;
  for (skip_spaces(); names.size() < names_max; text.remove_prefix(1), skip_spaces()) {
    std::optional<std::string> name;
    if (text.starts_with('"')) {
      const std::string_view token = postgres_sql::Tokens(text).next();
      name = postgres_sql::name_in_token(token);
      text.remove_prefix(token.size());
    } else if (const std::string_view word = text.substr(0, text.find_first_of(ends)); !word.empty()) {
      name = folded(word);
      text.remove_prefix(word.size());
    }
    if (!name) return std::nullopt;
    names.push_back(std::move(*name));
    skip_spaces();
    if (text.empty()) return names;
    if (text[0] != separator) return std::nullopt;
  }
  return std::nullopt;
}

}  // namespace asterism::streams
