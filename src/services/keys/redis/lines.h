// The order in which the blocked clients of one node are served. Only the first in a line asks the group, so a push
// wakes one client on each node however many wait.
#pragma once

#include <list>
#include <map>
#include <memory>

#include "engine/base/bytes.h"
#include "engine/runtime/channel.h"
#include "engine/runtime/one_shot.h"

namespace asterism::keys {

/// Held for a client that has written, by the blocked clients that may go on because of that. As in Redis, the writer's
/// next command runs after theirs: it waits until the sender is destroyed.
using Precedence = std::shared_ptr<OneShot<void>::Sender>;

/// Used by one core.
class Lines {
 public:
  /// A client at the end of some lines. Both arguments must outlive it.
  class Place {
   public:
    /// `news` is woken when it gets a precedence.
    Place(Lines& lines, WaitQueue& news) : lines_(lines), news_(news) {}
    Place(const Place&) = delete;
    /// Passes its precedences on to those behind it.
    ~Place();

    void join(uint32_t group, BytesView subject, BytesView line);
    /// Completes when it is the first in one of its lines, or has none.
    Task<void> turn();

    /// Its owner clears them when it has found that it cannot go on.
    std::vector<Precedence> precedences;

   private:
    friend class Lines;
    using Line = std::map<Bytes, std::list<Place*>>::iterator;

    void give(const Precedence& precedence);

    Lines& lines_;
    WaitQueue& news_;
    std::vector<std::pair<Line, std::list<Place*>::iterator>> places_;
    WaitQueue moved_up_;
  };

  bool empty() const { return lines_.empty(); }
  /// To the first client of each line for this subject.
  void give(uint32_t group, BytesView subject, const Precedence& precedence);

 private:
  std::map<Bytes, std::list<Place*>> lines_;
};

}  // namespace asterism::keys
