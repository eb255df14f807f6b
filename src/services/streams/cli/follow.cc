#include "services/streams/cli/follow.h"

#include <boost/json.hpp>
#include <ranges>

#include "engine/runtime/real/full_screen.h"
#include "engine/runtime/real/process.h"
#include "engine/runtime/real/terminal.h"
#include "engine/runtime/timeout.h"
#include "front/command/ask_nodes.h"
#include "front/command/output.h"
#include "services/streams/cli/sql_text.h"

namespace asterism {

namespace {

constexpr Duration follow_pause_min = 200ms, follow_pause_max = 30s;
/// A query gets little more time than it needed before, so that a frozen node is left soon.
constexpr uint64_t follow_seconds_min = 3, follow_seconds_factor = 4;

/// Lines on the terminal that replace the lines shown before.
class RedrawnLines {
 public:
  /// Lines that do not fit are left out, since the cursor cannot return to those that have scrolled away.
  Status show(std::string_view text, std::string_view footer) {
    const size_t room = std::max<size_t>(terminal_size().rows, 4) - 2;
    std::vector<std::string> lines;
    for (const auto line : std::views::split(text, '\n')) lines.emplace_back(line.begin(), line.end());
    if (lines.size() > room) {
      const size_t hidden = lines.size() - room + 1;
      lines.resize(room - 1);
      lines.push_back(dim(fmt::format("... {} more lines", hidden)));
    }
    lines.emplace_back(footer);
    std::string frame = height_ > 0 ? fmt::format("\r\x1b[{}A", height_) : "";
    frame += no_wrapping;
    for (const std::string& line : lines) frame += fmt::format("{}{}\n", erase_line, line);
    frame += fmt::format("{}{}", erase_below, wrapping);
    height_ = lines.size();
    return write_descriptor(1, frame);
  }

 private:
  static constexpr std::string_view no_wrapping = "\x1b[?7l", wrapping = "\x1b[?7h";
  static constexpr std::string_view erase_line = "\x1b[K", erase_below = "\x1b[J";

  size_t height_ = 0;
};

class SqlFollower {
 public:
  SqlFollower(SqlClient& client, const SqlOptions& options)
      : client_(client), options_(options), redraws_(is_terminal(1) && !options.json) {}

  Task<Result<SqlAnswer>> run(std::string query) {
    const Executor& executor = co_await current_executor();
    SqlRequest request{.text = std::move(query), .rows = options_.rows, .repeatable = true};
    Duration took = 0s;
    for (bool is_first = true;; is_first = false) {
      const uint64_t needed_s = follow_seconds_factor * static_cast<uint64_t>(took / 1s);
      request.seconds = std::min(options_.timeout_s, follow_seconds_min + needed_s);
      const Instant begin = executor.now();
      const Result<SqlAnswer> answer = co_await client_.run(request);
      took = executor.now() - begin;
      if (!answer && is_first) co_return fail(answer.error());
      if (answer && answer->error && !answer->has_transient_error()) co_return SqlAnswer{.error = answer->error};

      const bool has_result = answer && !answer->error && !answer->results.empty();
      const Status shown = has_result ? show_result(*answer) : show_trouble(trouble_of(answer));
      // The reader of the pipe may have left.
      if (!shown || results_ == options_.follow_count) co_return SqlAnswer();
      // A slow query takes at most half of the time.
      co_await sleep_for(has_result ? std::clamp(took, follow_pause_min, follow_pause_max) : follow_pause_min);
    }
  }

  uint64_t results() const { return results_; }

 private:
  static std::string trouble_of(const Result<SqlAnswer>& answer) {
    if (!answer) return printable(answer.error().message);
    return answer->error ? text_member(*answer->error, "message") : "the node has sent no result";
  }

  Status show_result(const SqlAnswer& answer) {
    const boost::json::object& result = answer.results[0].as_object();
    std::string text = options_.json ? boost::json::serialize(result) : sql_result_text(result, use_colours());
    std::string remark;
    if (result.at("truncated") == true) remark = "rows are left out: raise --rows, or use psql";
    if (!answer.notices.empty()) remark = text_member(answer.notices[0].as_object(), "message");
    return show(std::move(text), std::move(remark));
  }

  Status show_trouble(const std::string& trouble) { return show(text_, trouble + "; trying again"); }

  Status show(std::string text, std::string remark) {
    const bool has_new_text = text != text_;
    const bool has_new_remark = remark != remark_;
    text_ = std::move(text);
    remark_ = std::move(remark);
    if (has_new_text) ++results_;
    if (!has_new_text && !has_new_remark) return {};
    if (redraws_)
      return screen_.show(text_, remark_.empty() ? dim("Following; Ctrl-C ends.") : coloured(remark_, Colour::yellow));
    if (has_new_remark && !remark_.empty()) print_error(remark_);
    if (!has_new_text) return {};
    return write_descriptor(1, text_ + (options_.json ? "\n" : "\n\n"));
  }

  SqlClient& client_;
  const SqlOptions& options_;
  const bool redraws_;
  RedrawnLines screen_;
  std::string text_, remark_;  // as last shown
  uint64_t results_ = 0;
};

}  // namespace

Task<Result<SqlAnswer>> follow_sql(SqlClient& client, const SqlOptions& options, std::string query) {
  SqlFollower follower(client, options);
  if (!options.follow_s) co_return co_await follower.run(std::move(query));
  const auto limit = std::chrono::duration_cast<Duration>(std::chrono::duration<double>(*options.follow_s));
  const Executor& executor = co_await current_executor();
  const Instant until = executor.now() + limit;
  Result<SqlAnswer> answer = co_await with_timeout(limit, follower.run(std::move(query)));
  if (answer || executor.now() < until) co_return answer;
  if (follower.results() == 0) co_return fail(ErrorCode::unavailable, "the query had no result within --for");
  co_return SqlAnswer();
}

}  // namespace asterism
