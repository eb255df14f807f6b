// The prompt of `asterism sql`: editing, history and completion.
#include <boost/json.hpp>
#include <set>

#include "engine/runtime/real/terminal.h"
#include "front/command/ask_nodes.h"
#include "front/command/history_path.h"
#include "front/command/output.h"
#include "services/streams/cli/sql_shell.h"

namespace asterism {

namespace {

constexpr std::string_view plain_sql_name_letters = "abcdefghijklmnopqrstuvwxyz0123456789_";

/// The names of relations and columns that need no quotes, and the backslash commands.
std::set<std::string> completed_sql_names(const boost::json::array& relations) {
  std::set<std::string> names;
  for (const boost::json::value& relation : relations) {
    names.insert(text_member(relation.as_object(), "name"));
    for (const boost::json::value& column : array_member(relation.as_object(), "columns"))
      names.insert(text_member(column.as_object(), "name"));
  }
  std::erase_if(names, [](const std::string& name) {
    return name.find_first_not_of(plain_sql_name_letters) != std::string::npos;
  });
  names.insert({"asterism_views", "\\follow", "\\views"});
  return names;
}

Completion complete_sql_name(const boost::json::array& relations, std::string_view line) {
  const std::string_view word = line.substr(line.find_last_of(" \t(,.=") + 1);
  Completion completion{.replaces = word.size(), .words = {}};
  for (const std::string& name : completed_sql_names(relations))
    if (name.starts_with(word)) completion.words.push_back(name);
  return completion;
}

/// One line, unless a line end may close a comment or be part of a string.
std::string sql_history_entry(std::string text) {
  size_t quotes = 0;
  bool needs_lines = text.contains("--") || text.contains('$');
  for (const char c : text) {
    if (c == '\'') ++quotes;
    if (c == '\n' && quotes % 2 == 1) needs_lines = true;
  }
  if (!needs_lines) std::ranges::replace(text, '\n', ' ');
  return text;
}

}  // namespace

Status run_sql_prompt(SqlShell& shell) {
  TRY(boost::json::array relations, shell.relations());
  bool may_have_changed = false;
  const auto complete = [&](std::string_view line) {
    if (std::exchange(may_have_changed, false)) relations = shell.relations().value_or(relations);
    return complete_sql_name(relations, line);
  };
  TRY(const auto editor, LineEditor::open({.history_path = history_path("sql_history"), .complete = complete}));
  shell.catch_interrupts();
  print_line(dim("Statements end with a semicolon. \\? helps, Tab completes a name, and \\q ends."));

  SqlScript typed;
  while (!shell.has_quit()) {
    const bool is_idle = typed.is_idle();
    if (is_idle) typed = {};  // so that errors count lines from here
    const LineEditor::Line line = editor->read(is_idle ? "sql> " : " ... ");
    if (line.end == LineEditor::End::end) print_line("");
    if (line.end == LineEditor::End::end || line.text == "\\q") break;
    if (is_idle && (line.text == "quit" || line.text == "exit")) break;
    if (line.end == LineEditor::End::cancelled) {
      typed = {};
      continue;
    }
    typed.feed(is_idle && line.text == "help" ? "\\?\n" : line.text + "\n");
    while (const std::optional<SqlPiece> piece = typed.next(false)) {
      editor->remember(sql_history_entry(piece->text));
      may_have_changed = true;
      // The rest of the line may rely on this statement.
      if (!shell.run(*piece) || shell.has_quit()) typed = {};
    }
  }
  return {};
}

}  // namespace asterism
