// Tells when descriptors become ready, with no system call for each wait. Boost.Asio's own waits cost an epoll_ctl
// each, and its reads need a buffer while they wait.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>

#include <optional>
#include <vector>

#include "engine/base/result.h"

namespace asterism {

/// An edge-triggered epoll(7) within the loop's. It is a service of the loop, so it outlives the loop's handlers and
/// the streams that they own. Used by one core.
class Readiness final : public boost::asio::io_context::service {
 public:
  static inline boost::asio::io_context::id id;

  class Watcher {
   public:
    /// With epoll's bits. A call may be spurious. It may add and remove any descriptor.
    virtual void on_ready(uint32_t events) = 0;

   protected:
    ~Watcher() = default;
  };

  explicit Readiness(boost::asio::io_context& io);

  /// Events that hold already are reported too. Errors: overloaded.
  Status add(int descriptor, uint32_t events, Watcher& watcher);
  /// Before the descriptor is closed or its watcher is destroyed.
  void remove(int descriptor);
  /// Lets the loop deliver one batch of events. Each turn calls it once, so that many busy sockets cannot hold a turn.
  void arm();
  /// Since the last arm().
  bool has_delivered() const { return !is_armed_; }

 private:
  void shutdown() override { epoll_.reset(); }
  void deliver();

  std::optional<boost::asio::posix::stream_descriptor> epoll_;
  std::vector<Watcher*> watchers_;  // by descriptor
  bool is_armed_ = false;
};

}  // namespace asterism
