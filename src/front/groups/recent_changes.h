// The subjects that a group's latest entries have changed, in memory, for the queries that wait.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

namespace asterism::group_set {

/// Subjects are hashes; indexes are those of entries.
class RecentChanges {
 public:
  static constexpr size_t changes_max = 4096;

  /// Forgets everything: the changes up to this index are unknown.
  void reset(uint64_t index);
  /// Indexes must not fall.
  void add(uint64_t index, uint64_t subject);
  /// What the entries behind this index have changed, each subject once. None where some of it is forgotten.
  std::optional<std::vector<uint64_t>> after(uint64_t index) const;

 private:
  struct Change {
    uint64_t index = 0;
    uint64_t subject = 0;
  };
  std::deque<Change> changes_;
  uint64_t complete_after_ = 0;  // changes_ has all changes behind this index
};

}  // namespace asterism::group_set
