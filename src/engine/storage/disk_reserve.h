// The part of a disk that segmented logs leave free, so that reads, deletions and restarts keep working.
#pragma once

#include <memory>
#include <optional>

#include "engine/ports/clock.h"
#include "engine/ports/disk.h"

namespace asterism {

/// Answers at once from the latest measurement, and measures again in the background. Used by one core.
class DiskReserve {
 public:
  /// An eighth of the disk, within these bounds.
  static constexpr uint64_t bytes_min = 32 << 20, bytes_max = 512 << 20;

  /// Both must outlive it.
  DiskReserve(Disk& disk, const Clock& clock) : disk_(disk), clock_(clock) {}

  enum class Level : uint8_t { untouched, touched, half_used };
  Level level();
  uint64_t bytes() const;
  /// What can be written before the reserve is touched.
  uint64_t spare_bytes();
  /// None before the first measurement. Starts no new one.
  std::optional<uint64_t> measured_free_bytes() const {
    return known_->free_bytes != UINT64_MAX ? std::optional(known_->free_bytes) : std::nullopt;
  }
  /// Whether any log has been opened.
  bool is_in_use() const { return in_use_; }

  /// These bytes are about to be written.
  void note_written(uint64_t bytes) { known_->written_bytes += bytes; }
  /// A log was opened that has so many bytes.
  void note_opened(uint64_t bytes);

 private:
  struct Known {
    uint64_t free_bytes = UINT64_MAX;
    uint64_t written_bytes = 0;  // since that was asked for
    uint64_t most_free_bytes = 0;
    bool measuring = false;
    Instant due{};
  };
  uint64_t free_bytes();
  void measure();

  Disk& disk_;
  const Clock& clock_;
  uint64_t opened_bytes_ = 0;
  bool in_use_ = false;
  const std::shared_ptr<Known> known_ = std::make_shared<Known>();  // a measurement may outlive this
};

}  // namespace asterism
