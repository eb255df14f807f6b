// Serves Kafka's protocol: connections, and requests in their order.
#pragma once

#include <map>
#include <memory>

#include "engine/base/metrics.h"
#include "front/access/request_limits.h"
#include "front/clients/connections.h"
#include "services/log/kafka/broker.h"

namespace asterism::kafka {

struct ServerCounters {
  uint64_t bytes_received = 0, bytes_sent = 0;
  std::map<int16_t, LatencyHistogram> requests;  // by API, from the whole request to the whole answer
};

/// Used by one core. The log must outlive it.
class Server {
 public:
  static constexpr size_t request_bytes_max = 100 << 20;  // as in Kafka
  static constexpr size_t login_bytes_max = 64 << 10;     // of a request before the login, where clients must log in
  static constexpr size_t connections_max = 10'000;
  /// Of one connection. More is not read before others are answered; before the login, they come one at a time.
  static constexpr size_t requests_most = 100, bytes_under_way_most = 32 << 20;

  explicit Server(log::PartitionedLog& log);
  ~Server();

  /// Errors: those of Network::listen.
  Status listen(const Address& address);
  void stop();
  void report(MetricsPage& page) const;

 private:
  class Connection;

  log::PartitionedLog& log_;
  Broker broker_;
  ServerCounters counters_;
  RequestLimits limits_;
  Connections connections_;
};

}  // namespace asterism::kafka
