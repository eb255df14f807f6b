#include "front/groups/recent_changes.h"

#include <algorithm>

#include "engine/base/assert.h"

namespace asterism::group_set {

void RecentChanges::reset(uint64_t index) {
  changes_.clear();
  complete_after_ = index;
}

void RecentChanges::add(uint64_t index, uint64_t subject) {
  ASSERT(changes_.empty() || changes_.back().index <= index);
  changes_.push_back({.index = index, .subject = subject});
  if (changes_.size() <= changes_max) return;
  complete_after_ = changes_.front().index;
  changes_.pop_front();
}

std::optional<std::vector<uint64_t>> RecentChanges::after(uint64_t index) const {
  if (index < complete_after_) return std::nullopt;
  std::vector<uint64_t> subjects;
  for (auto change = changes_.rbegin(); change != changes_.rend() && change->index > index; ++change)
    subjects.push_back(change->subject);
  std::ranges::sort(subjects);
  subjects.erase(std::ranges::unique(subjects).begin(), subjects.end());
  return subjects;
}

}  // namespace asterism::group_set
