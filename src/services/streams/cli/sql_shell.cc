#include "services/streams/cli/sql_shell.h"

#include <boost/json.hpp>

#include "engine/runtime/real/process.h"
#include "front/command/ask_nodes.h"
#include "front/command/output.h"
#include "front/command/run_task.h"
#include "services/streams/cli/follow.h"
#include "services/streams/cli/sql_text.h"
#include "services/streams/cli/view_wait.h"

namespace asterism {

namespace {

constexpr const char* sql_shell_help = R"(Statements end with a semicolon. BEGIN ... COMMIT is sent as a whole.
  \d               list the relations
  \d NAME          show a relation's columns and definition
  \views           show each materialized view's state, rows, lag and errors
  \follow TARGET   show a view or a query as it changes, until Ctrl-C
  \q               quit
A first view:)";

bool sql_failure(std::string_view message) {
  print_error(message);
  return false;
}

void print_sql_report(const std::string& text) { (void)write_descriptor(2, text + "\n"); }

/// Without blanks around it, and without the semicolon that people type by habit.
std::string_view bare_sql_words(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t"), text.size()));
  return text.substr(0, text.find_last_not_of(" \t\r\n;") + 1);
}

void print_json_lines(const boost::json::array& values) {
  for (const boost::json::value& value : values) print_line(boost::json::serialize(value));
}

}  // namespace

void SqlShell::catch_interrupts() {
  if (!std::exchange(catches_interrupts_, true)) core_.on_signals({SIGINT}, [this](int) { was_interrupted_ = true; });
}

bool SqlShell::run(const SqlPiece& piece) {
  was_interrupted_ = false;
  return piece.text.starts_with('\\') ? run_backslash_command(bare_sql_words(piece.text)) : run_statements(piece);
}

bool SqlShell::run_statements(const SqlPiece& piece) {
  const SqlRequest request{
      .text = piece.text, .rows = options_.rows, .seconds = options_.timeout_s, .repeatable = is_sql_query(piece.text)};
  const std::optional<SqlViewWait> view = view_wait_of(piece.text);
  Result<SqlClient> watcher = SqlClient::open(core_, options_.data);
  if (!watcher) return sql_failure(watcher.error().message);
  const std::optional<Result<SqlAnswer>> answer =
      run_task(core_,
               view ? run_with_view_progress(client_, *watcher, request, *view)
                    : run_with_scan_progress(client_, *watcher, request),
               &was_interrupted_);
  if (!answer && view) return sql_failure("stopped waiting; the view goes on being filled, as \\views shows");
  if (!answer) return sql_failure("stopped waiting; the statement may still take effect");
  if (!print_answer(*answer, piece)) return false;
  if (is_sql_setting(piece.text))
    print_error(
        "each statement has a session of its own, so this setting is gone: put it between BEGIN and COMMIT "
        "with its statements, or use psql");
  return true;
}

bool SqlShell::print_answer(const Result<SqlAnswer>& answer, const SqlPiece& piece) const {
  if (!answer) return sql_failure(answer.error().message);
  for (const boost::json::value& notice : answer->notices)
    print_sql_report(sql_report_text("NOTICE", notice.as_object(), piece));
  for (const boost::json::value& each : answer->results) {
    const boost::json::object& result = each.as_object();
    print_line(options_.json ? boost::json::serialize(result) : sql_result_text(result, use_colours()));
    if (result.at("truncated") == true)
      print_error(fmt::format("the result was cut after {}: raise --rows, or use psql, which reads any number",
                              plural(array_member(result, "rows").size(), "row")));
  }
  if (!answer->error) return true;
  if (options_.json) print_line(JsonLine().raw("error", boost::json::serialize(*answer->error)).str());
  print_sql_report(sql_report_text("ERROR", *answer->error, piece));
  if (answer->is_cancelled())
    print_error(fmt::format("a statement has {} s here (--timeout); psql has no limit", options_.timeout_s));
  return false;
}

bool SqlShell::run_backslash_command(std::string_view line) {
  const std::string_view name = line.substr(0, line.find_first_of(" \t"));
  const std::string_view argument = bare_sql_words(line.substr(name.size()));
  if (name == "\\d") return describe(argument);
  if (name == "\\follow") return follow(argument);
  if (line == "\\views") return list_views();
  if (line == "\\q") {
    has_quit_ = true;
    return true;
  }
  if (line != "\\?") return sql_failure(fmt::format("there is no command {}: \\? lists them, psql has more", line));
  print_line(sql_shell_help);
  print_line(sql_first_view);
  return true;
}

bool SqlShell::follow(std::string_view target) {
  const std::optional<std::string> query = followed_query(target);
  if (!query) return sql_failure("only a relation's name or one query can be followed");
  catch_interrupts();
  const auto answer = run_task(core_, follow_sql(client_, options_, *query), &was_interrupted_);
  if (!answer && is_terminal(1)) print_line("");  // behind the echo of Ctrl-C
  return !answer || print_answer(*answer, {.text = *query});
}

Result<boost::json::array> SqlShell::relations() {
  was_interrupted_ = false;
  auto relations = run_task(core_, client_.relations(), &was_interrupted_);
  if (!relations) return fail(ErrorCode::closed, "interrupted");
  return std::move(*relations);
}

bool SqlShell::describe(std::string_view name) {
  const Result<boost::json::array> all = relations();
  if (!all) return sql_failure(all.error().message);
  if (name.empty()) {
    if (options_.json)
      print_json_lines(*all);
    else
      print_line(relations_text(*all, use_colours()));
    return true;
  }
  const boost::json::object* relation = find_relation(*all, catalog_name(name));
  if (relation == nullptr) return sql_failure(fmt::format("there is no relation {}: \\d lists them", name));
  print_line(options_.json ? boost::json::serialize(*relation) : relation_text(*relation, use_colours()));
  return true;
}

bool SqlShell::list_views() {
  const Result<boost::json::array> all = relations();
  if (!all) return sql_failure(all.error().message);
  boost::json::array views;
  for (const boost::json::value& relation : *all)
    if (text_member(relation.as_object(), "kind") == "materialized view") views.push_back(relation);
  if (options_.json)
    print_json_lines(views);
  else
    print_line(views_text(views, use_colours()));
  return true;
}

}  // namespace asterism
