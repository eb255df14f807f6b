// Calls the routes of jobs on any node of a cluster's folder.
#pragma once

#include <boost/json/object.hpp>

#include "cli/open_cluster.h"
#include "runtime/task.h"

namespace asterism {

class JobClient {
 public:
  /// The core must outlive it. Errors: those of open_cluster().
  static Result<JobClient> open(RealCore& core, const std::string& data);

  /// POST /jobs/`route`. Goes on to the next node while the cluster is unavailable, for up to `patience`.
  /// Errors: unavailable; invalid_argument with the node's words.
  Task<Result<boost::json::object>> call(std::string route, boost::json::object body, Duration patience = 30s);

 private:
  JobClient(RealCore& core, std::string data, std::vector<OpenedNode> nodes)
      : core_(&core), data_(std::move(data)), nodes_(std::move(nodes)) {}

  RealCore* core_;
  std::string data_;
  std::vector<OpenedNode> nodes_;
  size_t current_ = 0;
  bool answered_ = false;
};

}  // namespace asterism
