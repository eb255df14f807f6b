// The order in which the blocked clients of one node are served. Only the first in a line asks the group, so a push
// wakes one client on each node however many wait.
#pragma once

#include <list>
#include <map>

#include "base/bytes.h"
#include "runtime/channel.h"

namespace asterism::keys {

/// Used by one core.
class Lines {
 public:
  /// A client at the end of some lines. They must outlive it.
  class Place {
   public:
    Place(Lines& lines, std::span<const Bytes> names);
    Place(const Place&) = delete;
    ~Place();

    /// Completes when it is the first in one of its lines, or has none.
    Task<void> turn();

   private:
    using Line = std::map<Bytes, std::list<Place*>>::iterator;

    Lines& lines_;
    std::vector<std::pair<Line, std::list<Place*>::iterator>> places_;
    WaitQueue moved_up_;
  };

 private:
  std::map<Bytes, std::list<Place*>> lines_;
};

}  // namespace asterism::keys
