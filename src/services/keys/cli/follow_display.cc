#include "services/keys/cli/follow_display.h"

#include <boost/json/serialize.hpp>

#include "front/command/output.h"

namespace asterism {

constexpr Duration lag_json_every = 1s, lag_line_every = 5s;

FollowDisplay::FollowDisplay(RealCore& core, bool is_json)
    : core_(core), is_json_(is_json), bar_(!is_json), next_line_at_(core.clock().now()) {
  core.on_signals({SIGINT, SIGTERM},
                  [signals = signals_](int) { signals->second = std::exchange(signals->first, true); });
  if (!is_json)
    print_line("Following. To switch: stop the source's writers, press Ctrl-C, and then start them at the target");
}

std::unexpected<Error> FollowDisplay::aborted() {
  return fail(ErrorCode::invalid_argument, "a second signal has come");
}

void FollowDisplay::show(Duration lag, const boost::json::object& facts, const std::string& words) {
  const Instant now = core_.clock().now();
  if (now < next_line_at_) return;
  next_line_at_ = now + (is_json_ ? lag_json_every : bar_.shown() ? show_every : lag_line_every);
  const char* state = is_switch_wanted() ? "switching" : "following";
  if (is_json_) {
    boost::json::object line{{"state", state}, {"lag_ms", lag / 1ms}};
    line.insert(facts.begin(), facts.end());
    return print_line(boost::json::serialize(line));
  }
  const std::string line = fmt::format("{}: {:.1f} s behind, {}", state, static_cast<double>(lag / 1ms) / 1000, words);
  bar_.shown() ? bar_.show(-1, line) : print_line(line);
}

void FollowDisplay::conclude(const Ending& ending) {
  const auto [late_writes, late_deletions, missing_keys] = ending;
  bar_.clear();
  if (is_json_)
    return print_line(boost::json::serialize(boost::json::object{{"state", "ended"},
                                                                 {"late_writes", late_writes},
                                                                 {"late_deletions", late_deletions},
                                                                 {"missing", missing_keys}}));
  if (missing_keys > 0) return;
  if (late_writes > 0)
    return print_line(
        fmt::format("The source still takes writes ({} in the last second). The target lacks those from now on",
                    with_commas(late_writes)));
  print_line("The target has caught up, and the source has taken no write in the last second");
  if (late_deletions > 0)
    print_line(fmt::format("The source has made {} in that second, as it does when keys expire",
                           plural(with_commas(late_deletions), "deletion")));
}

}  // namespace asterism
