// Accepts clients' connections, up to a bound.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "engine/base/metrics.h"
#include "engine/ports/network.h"
#include "engine/runtime/task_group.h"

namespace asterism {

/// Used by one core. Executor and network must outlive it.
class Connections {
 public:
  using Serve = std::function<Task<void>(std::unique_ptr<Stream>)>;

  /// Of all addresses together there are at most `max` at a time; further ones are closed at once.
  Connections(Executor& executor, Network& network, size_t max)
      : network_(network), max_(max), serving_(executor), accepting_(executor) {}
  ~Connections() { stop(); }

  /// Each connection has a call of `serve`, and is closed when that ends. Errors: those of Network::listen.
  Status listen(const Address& address, Serve serve);
  void stop();
  /// Three metrics: asterism_NAME_connections, …_accepted_total and …_refused_total. `protocol`: for people.
  void report(MetricsPage& page, const std::string& name, const std::string& protocol) const;

 private:
  Task<void> accept_all(Listener& listener, Serve serve);

  Network& network_;
  const size_t max_;
  uint64_t open_ = 0, accepted_ = 0, refused_ = 0;
  std::vector<std::unique_ptr<Listener>> listeners_;
  TaskGroup serving_, accepting_;
};

}  // namespace asterism
