// The operations of WebHDFS that are answered at once, without bytes of files.
#pragma once

#include <expected>
#include <functional>

#include "engine/cluster/spread.h"
#include "engine/runtime/task.h"
#include "services/files/hdfs/tokens.h"
#include "services/files/webhdfs/call.h"
#include "services/files/webhdfs/held_files.h"

namespace asterism::webhdfs {

struct Environment {
  Files& files;
  HeldFiles& held;
  NodeId self;
  const NodePlaces& places;
  /// All that are up, and where they serve HDFS's clients.
  std::function<std::map<NodeId, Address>()> nodes;
  const hdfs::Tokens* tokens;  // null where no login is required
};

using Outcome = std::expected<HttpResponse, hdfs::RemoteException>;

/// The call must outlive the task.
Task<Outcome> run(const Environment& environment, const Call& call);

}  // namespace asterism::webhdfs
