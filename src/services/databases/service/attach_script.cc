#include "services/databases/service/attach_script.h"

#include <fmt/format.h>

#include "services/databases/server/scripts.h"
#include "services/databases/sql_files.h"

namespace asterism::databases {

namespace {

std::string text_array(const std::vector<std::string>& texts) {
  std::string items;
  for (const std::string& text : texts) items += (items.empty() ? "" : ", ") + in_quotes(text, '\'');
  return fmt::format("ARRAY[{}]::text[]", items);
}

std::string relation_statements(const Attachment& wanted) {
  return fmt::format(sql::attach_relations, text_array(wanted.schemas), text_array(wanted.names),
                     text_array(wanted.columns));
}

std::string as_block(const std::string& statements) {
  return "DO " + in_quotes(fmt::format("DECLARE r record; BEGIN {} END", statements), '\'');
}

}  // namespace

std::string attach_script(const Attachment& attachment) {
  // With logins, each role gives its password in a mapping of its own.
  const char* access = attachment.has_logins
                           ? "GRANT USAGE ON FOREIGN SERVER asterism TO PUBLIC"
                           : "CREATE USER MAPPING FOR PUBLIC SERVER asterism OPTIONS (password_required 'false')";
  return as_block(
      fmt::format(sql::attach_server, in_quotes(attachment.hosts, '\''), in_quotes(attachment.ports, '\''), access) +
      relation_statements(attachment));
}

std::string detach_script() {
  return as_block(relation_statements({}) + "DROP SERVER IF EXISTS asterism CASCADE; DROP SCHEMA IF EXISTS asterism;");
}

}  // namespace asterism::databases
