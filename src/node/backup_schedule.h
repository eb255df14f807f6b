// The section "backup_schedule" of the metadata log: the schedule of the backups that the cluster takes itself, and how
// its runs went (docs/internals/backups.md#the-schedule). Pure.
#pragma once

#include <optional>

#include "engine/base/id.h"
#include "engine/base/time.h"
#include "engine/cluster/metadata_log.h"

namespace asterism {

inline constexpr const char* backup_key_variable = "ASTERISM_BACKUP_KEY";

/// The arguments and the environment of `asterism backup`, and how often it runs.
struct BackupSchedule {
  static constexpr uint32_t every_s_max = 366 * 86'400, keep_max = 1'000'000;
  static constexpr size_t bytes_max = 32 << 10;

  std::string folder{};  // an absolute path, or s3://…
  uint32_t every_s = 0;
  uint32_t keep = 0, keep_daily = 0;  // 0: the option is not given
  bool is_new_cluster = false;        // until a run has succeeded
  /// The key, and AWS_… for a bucket. They are secret: only the process of a run gets them.
  std::map<std::string, std::string> variables{};

  Duration every() const { return std::chrono::seconds(every_s); }
  Bytes encode() const;
  /// Errors: corrupt, too_large; invalid_argument for a value that no command sends.
  static Result<BackupSchedule> decode(BytesView bytes);
  bool operator==(const BackupSchedule&) const = default;
};

struct ScheduledRun {
  static constexpr size_t error_bytes_max = 1000;

  NodeId node{};
  WallTime begun{}, ended{};
  std::string error{};  // empty: it runs, or has succeeded
  uint32_t backup = 0;  // this and the bytes are those of a run that has succeeded
  uint64_t bytes = 0, copied_bytes = 0;

  bool operator==(const ScheduledRun&) const = default;
};

struct ScheduleState {
  /// The pause after a failed run doubles from the first to the longest, and never exceeds the interval.
  static constexpr Duration first_retry = 5s, longest_retry = 1h;
  /// For clocks that differ, and for runs that take longer than a short interval.
  static constexpr Duration leeway = 1min;

  BackupSchedule schedule{};
  uint64_t version = 0;  // the index of the latest command that changed anything
  WallTime set_at{};
  std::optional<ScheduledRun> running{};
  std::optional<ScheduledRun> last{};       // that has ended since the schedule was set
  std::optional<ScheduledRun> succeeded{};  // the latest into this folder
  uint32_t failures = 0;                    // in a row; not 0 exactly if `last` has an error

  /// Zero if the next run is due.
  Duration time_to_next_run(WallTime now) const;
  /// Since the latest complete backup began; without one, since the schedule was set.
  Duration age(WallTime now) const;
  bool is_overdue(WallTime now) const { return age(now) > 2 * schedule.every() + leeway; }
  /// The node that succeeded goes on, and after a failure the next one tries. `fit` is ascending and not empty.
  NodeId next_node(const std::vector<NodeId>& fit) const;
  bool operator==(const ScheduleState&) const = default;
};

/// Errors of commands: those of BackupSchedule::decode; not_found without a schedule; closed if the state is no longer
/// of the command's version.
class BackupScheduleSection final : public MetadataSection {
 public:
  static constexpr const char* section_name = "backup_schedule";

  /// Replaces the schedule. A run in progress is given up, and the next one is due.
  static Bytes set(const BackupSchedule& schedule, WallTime now);
  static Bytes remove();
  static Bytes begin_run(uint64_t version, const ScheduledRun& run);
  static Bytes end_run(uint64_t version, const ScheduledRun& run);

  /// None without a schedule.
  const std::optional<ScheduleState>& state() const { return state_; }

  Result<Bytes> apply(uint64_t index, BytesView command) override;
  Bytes snapshot() const override;
  Status restore(BytesView snapshot) override;

 private:
  Status apply_set(ByteReader in);
  Status apply_run(bool begins, ByteReader in);

  std::optional<ScheduleState> state_;
};

}  // namespace asterism
