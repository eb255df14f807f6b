// The socket on which the target of a move or split finds the source's primary, as the node's superuser.
#pragma once

#include "services/databases/proxy/sessions.h"

namespace asterism::databases {

class SourceSocket {
 public:
  /// The references must outlive the socket. `source`: the source instance's group.
  static Result<std::unique_ptr<SourceSocket>> open(Postmaster& target, InstanceGroup& source, Sessions& sessions);
  SourceSocket(Executor& executor, InstanceGroup& source, Sessions& sessions, std::unique_ptr<Listener> listener);

  /// Opens a session from this node to the source's primary. The session ends with the socket at the latest.
  Task<Result<std::unique_ptr<Link>>> log_in(std::string database);

 private:
  Task<void> accept_all();
  Task<void> relay(std::shared_ptr<Stream> stream);

  InstanceGroup& source_;
  Sessions& sessions_;
  const std::unique_ptr<Listener> listener_;
  TaskGroup tasks_;
};

}  // namespace asterism::databases
