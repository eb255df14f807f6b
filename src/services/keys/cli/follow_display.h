// What the user of --follow sees and does: the lag, the signal for the switch, and the last words.
#pragma once

#include <boost/json/object.hpp>

#include "engine/runtime/real/core.h"
#include "front/command/progress_bar.h"

namespace asterism {

/// From its construction on, SIGINT and SIGTERM no longer end the process. The core must outlive it.
class FollowDisplay {
 public:
  /// At the switch the source is watched for so long, to see whether it still takes writes.
  static constexpr Duration quiet_time = 1s;

  FollowDisplay(RealCore& core, bool is_json);

  /// A signal has come.
  bool is_switch_wanted() const { return signals_->first; }
  /// For run_task(): true after a second signal.
  const bool* is_aborted() const { return &signals_->second; }
  static std::unexpected<Error> aborted();

  /// May be called often. `facts` are further members of the JSON line, and `words` say the same.
  void show(Duration lag, const boost::json::object& facts, const std::string& words);
  struct Ending {
    /// Of the source, during quiet_time.
    uint64_t late_writes = 0, late_deletions = 0;
    uint64_t missing_keys = 0;
  };
  /// The caller tells people of missing keys.
  void conclude(const Ending& ending);

 private:
  struct Signals {
    bool first = false, second = false;
  };

  RealCore& core_;
  const bool is_json_;
  const std::shared_ptr<Signals> signals_ = std::make_shared<Signals>();
  ProgressBar bar_;
  Instant next_line_at_;
};

}  // namespace asterism
