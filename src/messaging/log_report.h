// What the log holds and does, for people: every node tells what it leads, and any node puts it together.
#pragma once

#include <boost/json/object.hpp>

#include "messaging/partitioned_log.h"

namespace asterism::messaging {

/// Serves the console. Used by one core; the log must outlive it.
class LogReport {
 public:
  static constexpr size_t topics_most = 1000, groups_most = 1000;

  /// Registers its RPC handler.
  explicit LogReport(PartitionedLog& log);

  /// GET /log; POST /log/create and /log/delete with the topic's name.
  std::vector<ServiceRoute> routes();

  /// "topics": each with the records and bytes that it holds, how many records it ever took, and its partitions without
  /// a leader. "groups": each with its members, and how many records it has yet to read. What nodes lead that do not
  /// answer is missing.
  Task<boost::json::object> collect(Instant deadline);
  /// Partitions without a leader, and the lag of consumer groups.
  Task<void> report(MetricsPage& page, Instant deadline);

 private:
  Task<boost::json::object> own();
  Task<HttpResponse> create(HttpRequest request);
  Task<HttpResponse> remove(HttpRequest request);

  PartitionedLog& log_;
};

}  // namespace asterism::messaging
