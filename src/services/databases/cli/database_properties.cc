#include "services/databases/cli/database_properties.h"

#include "engine/base/contains.h"
#include "front/sql/tokens.h"
#include "services/databases/server/scripts.h"

namespace asterism::databases {

using postgres_sql::Tokens;

/// The tokens are those behind the name in CREATE DATABASE.
static std::map<std::string, std::string> read_locale(Tokens tokens) {
  std::map<std::string, std::string> locale;
  tokens.skip({"with"});
  while (true) {
    const std::string name = folded(tokens.next());
    if (tokens.next() != "=") break;
    const std::string_view token = tokens.next();
    if (!contains(locale_options, name)) continue;
    const std::string_view text = token.starts_with('\'') ? token.substr(1, token.size() - 2) : token;
    std::string& value = locale[name];
    for (size_t i = 0; i < text.size(); i += text[i] == '\'' ? 2 : 1) value += text[i];
  }
  std::erase_if(locale, [](const auto& each) { return each.first == "locale_provider" && each.second == "libc"; });
  if (locale.size() == 1 && locale.begin()->second == "C.UTF-8") locale.clear();
  return locale;
}

Result<DatabaseProperties> DatabaseProperties::parse(std::string_view script) {
  DatabaseProperties found;
  // Line by line, because psql's own commands stand between the statements.
  for (size_t line = 0; line < script.size();) {
    Tokens tokens(script, line);
    const std::string_view rest = script.substr(line);
    const bool creates = rest.starts_with("CREATE DATABASE ");
    if (creates || rest.starts_with("ALTER DATABASE ") || rest.starts_with("COMMENT ON ")) {
      for (int word = 0; word < 3; ++word) tokens.next();
      const size_t name_end = tokens.end();
      const bool is_setting = rest.starts_with("ALTER") && tokens.peek() == "SET";
      if (creates) found.locale = read_locale(tokens);
      for (std::string_view token; token != ";";)
        if (token = tokens.next(); token.empty()) return fail(ErrorCode::corrupt, "the dump ends within a statement");
      if (is_setting) found.settings.emplace_back(script.substr(name_end + 1, tokens.begin() - name_end - 1));
      line = tokens.end();
    }
    line = std::min(script.find('\n', line), script.size()) + 1;
  }
  return found;
}

}  // namespace asterism::databases
