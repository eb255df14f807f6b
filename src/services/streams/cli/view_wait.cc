#include "services/streams/cli/view_wait.h"

#include <boost/json.hpp>

#include "engine/runtime/task_group.h"
#include "front/command/ask_nodes.h"
#include "front/command/output.h"
#include "front/command/progress_bar.h"
#include "front/sql/tokens.h"
#include "services/streams/cli/sql_text.h"

namespace asterism {

namespace {

constexpr Duration view_progress_every = 500ms, view_progress_line_every = 10s, view_progress_line_after = 1s;

/// Never ends. Without a terminal it prints a line now and then.
Task<void> show_view_progress(SqlClient& watcher, std::string name) {
  const Executor& executor = co_await current_executor();
  ProgressBar bar(true);
  Instant next_line_at = executor.now() + view_progress_line_after;
  while (true) {
    co_await sleep_for(view_progress_every);
    if (!bar.shown() && executor.now() < next_line_at) continue;
    const Result<boost::json::array> relations = co_await watcher.relations();
    const boost::json::object* view = relations ? find_relation(*relations, name) : nullptr;
    if (view == nullptr) continue;
    const auto read = static_cast<double>(integer_member(*view, "records"));
    const auto left = static_cast<double>(integer_member(*view, "lag"));
    // Only topics tell how much is left.
    bar.show(left > 0 ? read / (read + left) : -1, view_progress_text(*view));
    if (!bar.shown()) print_error(view_progress_text(*view));
    next_line_at = executor.now() + view_progress_line_every;
  }
}

/// Never ends on a terminal.
Task<void> show_scan_progress(SqlClient& watcher, std::string text) {
  for (ProgressBar bar(true); bar.shown();) {
    co_await sleep_for(view_progress_every);
    const Result<boost::json::object> progress = co_await watcher.progress(text);
    if (!progress) continue;
    const auto done = integer_member(*progress, "done"), splits = integer_member(*progress, "splits");
    // A plain table is one split.
    if (splits > 1)
      bar.show(static_cast<double>(done) / static_cast<double>(splits), fmt::format("{} of {} splits", done, splits));
  }
}

}  // namespace

Task<Result<SqlAnswer>> run_with_scan_progress(SqlClient& client, SqlClient& watcher, SqlRequest request) {
  TaskGroup progress(co_await current_executor());
  progress.spawn(show_scan_progress(watcher, request.text));
  co_return co_await client.run(std::move(request));
}

Task<Result<SqlAnswer>> run_with_view_progress(SqlClient& client, SqlClient& watcher, SqlRequest request,
                                               SqlViewWait view) {
  TaskGroup progress(co_await current_executor());
  progress.spawn(show_view_progress(watcher, view.name));
  CO_TRY(SqlAnswer answer, co_await client.run(request));

  // The view goes on after the time limit. REFRESH waits for it again, and keeps what it has read.
  request.text = "REFRESH MATERIALIZED VIEW " + postgres_sql::in_quotes(view.name, '"');
  request.repeatable = true;
  while (answer.is_cancelled()) {
    CO_TRY(answer, co_await client.run(request));
    for (boost::json::value& result : answer.results) result.as_object()["tag"] = view.tag;
    if (answer.error) answer.error->erase("position");
  }

  // The progress has told this already.
  const auto tells_progress = [](const boost::json::value& notice) {
    return text_member(notice.as_object(), "message").starts_with("waiting for view ");
  };
  answer.notices.erase(std::remove_if(answer.notices.begin(), answer.notices.end(), tells_progress),
                       answer.notices.end());
  co_return answer;
}

}  // namespace asterism
