// When the leader last heard of each session. It lies in the leader's memory only: a new leader begins with none.
#pragma once

#include "engine/base/time.h"
#include "services/keys/zookeeper/tree.h"

namespace asterism::keys::zookeeper {

class Expiry {
 public:
  /// False once the session is condemned.
  bool renew(int64_t session, Instant now);
  /// The sessions whose timeouts have passed. The timeout of one that was never renewed starts at this call.
  std::vector<int64_t> overdue(const Sessions& sessions, Instant now);
  /// The session's expiry is about to be proposed, so no client may be told any more that it lives.
  void condemn(int64_t session) { heard_.at(session).is_condemned = true; }

 private:
  struct Heard {
    Instant at;
    bool is_condemned = false;
  };
  std::map<int64_t, Heard> heard_;
};

}  // namespace asterism::keys::zookeeper
