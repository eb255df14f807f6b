// What a client's write does to the znodes, with ZooKeeper's checks in ZooKeeper's order.
#pragma once

#include "services/keys/zookeeper/draft.h"

namespace asterism::keys::zookeeper {

struct Written {
  Code code = Code::ok;
  Bytes body{};  // of the reply
  /// The draft must be dropped. A failed multi has this, although its code is ok.
  bool has_failed = code != Code::ok;
};

/// For any write but closeSession. The caller's session must exist. Errors: corrupt, io.
Result<Written> apply_write(Draft& draft, const proto::Caller& caller, const Request& request);

}  // namespace asterism::keys::zookeeper
