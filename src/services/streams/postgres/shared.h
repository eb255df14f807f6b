// What the connections of one server share.
#pragma once

#include "front/access/request_limits.h"
#include "front/service/service.h"
#include "services/streams/session/context.h"

namespace asterism::streams::session {
class Session;
}

namespace asterism::streams::postgres {

struct Shared {
  struct Cancellable {
    uint32_t secret = 0;
    session::Session* session = nullptr;
  };

  const ServiceContext& context;
  session::Context sessions;
  RequestLimits limits{context.access};
  std::map<uint32_t, Cancellable> cancellable{};  // by process id
  std::vector<Bytes> spare_buffers{};
};

}  // namespace asterism::streams::postgres
