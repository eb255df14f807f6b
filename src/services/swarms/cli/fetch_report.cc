#include "services/swarms/cli/fetch_report.h"

#include "front/command/ask_nodes.h"
#include "front/command/output.h"

namespace asterism {

constexpr size_t told_messages_max = 1000;

static std::string awaited_by(const boost::json::object& torrent) {
  const std::string state = text_member(torrent, "state");
  const int64_t peers = integer_member(torrent, "connections");
  if (state == "waiting") return "a node to run the fetch";
  if (state == "checking") return "the check of the files that are there";
  if (state == "metadata") return fmt::format("the metainfo, with {}", plural(peers, "peer"));
  return fmt::format("pieces, with {} of {} and {}", byte_words(integer_member(torrent, "done")),
                     byte_words(integer_member(torrent, "bytes")), plural(peers, "peer"));
}

void FetchReport::tell_once(const std::string& message) {
  if (told_.size() == told_messages_max) told_.clear();
  if (!told_.insert(message).second) return;
  bar_.clear();
  print_error(printable(message));
}

void FetchReport::show(const boost::json::object& torrent, Instant now) {
  const int64_t bytes = integer_member(torrent, "bytes"), done = integer_member(torrent, "done");
  for (const boost::json::value& note : array_member(torrent, "notes"))
    if (note.is_string()) tell_once(std::string(note.get_string()));
  waits_for_ = awaited_by(torrent);
  problem_ = text_member(torrent, "problem");
  bar_.show(bytes > 0 ? static_cast<double>(done) / static_cast<double>(bytes) : -1,
            fmt::format("{}: {} of {}, {}/s, {} {}", text_member(torrent, "state"), byte_words(done), byte_words(bytes),
                        byte_words(integer_member(torrent, "download_rate")),
                        plural(integer_member(torrent, "connections"), "peer"), problem_));
  if (std::exchange(done_, done) != done) report_at_ = now + first_report_after;
  if (now < report_at_) return;
  // The bar is too short for most problems.
  if (!problem_.empty()) tell_once(problem_);
  if (bar_.shown() || now < repeat_at_) return;
  print_error("waiting for " + waits_for_);
  repeat_at_ = now + report_every;
}

Error FetchReport::timed_out(Duration limit, std::string_view advice) const {
  const std::string why = problem_.empty() ? "" : " (" + problem_ + ")";
  return {ErrorCode::timeout,
          fmt::format("timed out after {}, waiting for {}{}: {}", time_words(limit), waits_for_, why, advice)};
}

}  // namespace asterism
