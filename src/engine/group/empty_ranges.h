// A few ranges of a map that are known to have no key, so that scans do not pass their tombstones again. Pure.
#pragma once

#include <algorithm>
#include <vector>

#include "engine/base/bytes.h"

namespace asterism::group {

class EmptyRanges {
 public:
  static constexpr size_t ranges_max = 8;

  /// Where a scan from this key may begin: the key itself, or the end of its range. Good until the next change.
  BytesView skip(BytesView key) const {
    for (const Range& range : ranges_)
      if (range.from <= key && key < range.to) return range.to;
    return key;
  }
  /// There is no key in [from, to). The oldest range makes room.
  void add(BytesView from, BytesView to) {
    Range added{.from = Bytes(from), .to = Bytes(to)};
    std::erase_if(ranges_, [&](const Range& range) {
      if (range.to < from || to < range.from) return false;
      added = {.from = std::min(added.from, range.from), .to = std::max(added.to, range.to)};
      return true;
    });
    if (ranges_.size() == ranges_max) ranges_.erase(ranges_.begin());
    ranges_.push_back(std::move(added));
  }
  /// The key exists now. Its range ends before it, since scans begin at the lower end.
  void note_key(BytesView key) {
    for (Range& range : ranges_)
      if (range.from <= key && key < range.to) range.to = key;
  }
  void clear() { ranges_.clear(); }

 private:
  struct Range {
    Bytes from, to;
  };
  std::vector<Range> ranges_;
};

}  // namespace asterism::group
