// Tells the user how far a fetch is and what it waits for: as a bar on a terminal, else as lines on standard error.
#pragma once

#include <boost/json/object.hpp>
#include <set>

#include "front/command/progress_bar.h"

namespace asterism {

class FetchReport {
 public:
  /// A fetch is reported once it has stood still for `first_report_after`, and at most each `report_every`.
  static constexpr Duration first_report_after = 3s, report_every = 60s;

  FetchReport(ProgressBar& bar, Instant now) : bar_(bar), report_at_(now + first_report_after) {}

  /// `torrent` has the members of an entry of `asterism torrent list --json`.
  void show(const boost::json::object& torrent, Instant now);
  /// Prints a note or a problem, unless it was printed before.
  void tell_once(const std::string& message);
  /// The error of a fetch that has run out of time. `advice` says what to do next.
  Error timed_out(Duration limit, std::string_view advice) const;

 private:
  ProgressBar& bar_;
  Instant report_at_, repeat_at_;
  int64_t done_ = 0;
  std::string waits_for_ = "the cluster", problem_;
  std::set<std::string> told_;
};

}  // namespace asterism
