// The HTTP routes of the console's page "Log".
#pragma once

#include "front/service/json_router.h"
#include "services/log/service/log_report.h"

namespace asterism::log {

/// Users see the topics on which they have any permission, and the records of those that they may consume. Used by one
/// core; the log and the report must outlive it.
class LogConsole {
 public:
  static constexpr size_t records_most = 50;  // of one answer

  /// Registers its RPC handler.
  LogConsole(PartitionedLog& log, LogReport& report);

  /// GET /log. POST, with JSON that has the topic's "name": /log/create ("partitions"), /log/delete, /log/topic, and
  /// /log/records ("partition", and "offset" or "time" in milliseconds; with neither, the latest records).
  /// POST /log/replicate takes "names" or "all", and "replicas"; it answers with the "topics" that had fewer.
  std::vector<ServiceRoute> routes();

 private:
  using Handler = Task<Result<boost::json::object>> (LogConsole::*)(const JsonCall& call);

  /// For the routes that need the topic's name.
  Task<Result<boost::json::object>> serve_named(Handler handler, const JsonCall& call);
  Task<Result<boost::json::object>> list(const JsonCall& call);
  Task<Result<boost::json::object>> create(const JsonCall& call);
  Task<Result<boost::json::object>> remove(const JsonCall& call);
  Task<Result<boost::json::object>> replicate(const JsonCall& call);
  Task<Result<boost::json::object>> topic(const JsonCall& call);
  Task<Result<boost::json::object>> records(const JsonCall& call);
  Task<Result<Bytes>> serve_records(RpcRequest request);

  PartitionedLog& log_;
  LogReport& report_;
};

}  // namespace asterism::log
