// What the connections of one server share.
#pragma once

#include "gateway/request_limits.h"
#include "gateway/service.h"
#include "stream/session/context.h"

namespace asterism::stream::session {
class Session;
}

namespace asterism::stream::postgres {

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

}  // namespace asterism::stream::postgres
