// Bounds the memory of the large requests of all protocols. See docs/internals/scheduling.md#large-requests.
#pragma once

#include <list>

#include "engine/runtime/channel.h"

namespace asterism {

/// Large requests share a number of bytes. Beyond these, one at a time has the turn, and the others wait in the order
/// of their arrival. A turn lapses, so a client that stalls delays others and never stops them. Used by one core.
class LargeRequests {
 public:
  /// Up to this a request never waits. It is above what clients of Kafka and ZooKeeper send by default.
  static constexpr uint64_t small_bytes_max = 1280 << 10;
  /// How long a request of this size may take to arrive and to be answered, before the next has the turn.
  static constexpr Duration turn_time(uint64_t bytes) { return 2s + 250ms * (bytes >> 20); }

  LargeRequests(Executor& executor, uint64_t shared_bytes_max)
      : executor_(executor), shared_bytes_max_(shared_bytes_max), lapse_(executor) {}

  /// The bytes of one request, which count until it is destroyed. Before each read a connection calls
  ///
  ///   if (!claim.set(bytes)) co_await claim.wait();
  class Claim {
   public:
    /// `requests` must outlive it. With null it never waits.
    explicit Claim(LargeRequests* requests) : requests_(requests) {}
    Claim(Claim&& other) noexcept : requests_(other.requests_) {
      if (other.is_large()) requests_->move(other, *this);
    }
    ~Claim() { (void)set(0); }

    /// For the task that answers the request. This claim, which must not wait, is then ready for the next one.
    Claim take() { return std::move(*this); }

    /// False: it must wait for these bytes.
    [[nodiscard]] bool set(uint64_t bytes) {
      return (bytes <= small_bytes_max && !is_large()) || requests_ == nullptr || requests_->change(*this, bytes);
    }
    Task<void> wait();
    /// 0 for a small request.
    uint64_t bytes() const { return wanted_; }
    bool is_large() const { return wanted_ > 0; }

   private:
    friend class LargeRequests;
    LargeRequests* const requests_;
    uint64_t wanted_ = 0;
    uint64_t shared_ = 0;  // its part of shared_bytes_
    bool is_waiting_ = false;
  };

  size_t waiting() const { return line_.size(); }
  /// Completes when a request waits. From the first call on, a turn begins only in give_turn().
  Task<void> await_demand();
  /// Completes when the turn of the request that has waited longest has ended or lapsed.
  Task<void> give_turn();

 private:
  bool change(Claim& claim, uint64_t bytes);
  void move(Claim& from, Claim& to);
  bool try_admit(Claim& claim);
  void admit_waiting();
  void share(Claim& claim, uint64_t bytes);
  void plan_lapse();

  Executor& executor_;
  const uint64_t shared_bytes_max_;
  uint64_t shared_bytes_ = 0;
  Claim* has_turn_ = nullptr;
  bool may_begin_turn_ = true;
  Instant turn_began_;
  std::list<Claim*> line_;
  WaitQueue changed_;
  Timer lapse_;
};

}  // namespace asterism
