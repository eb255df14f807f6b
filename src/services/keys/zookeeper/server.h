// What the connections of one node share.
#pragma once

#include "front/access/request_limits.h"
#include "front/service/service.h"
#include "services/keys/zookeeper/rounds.h"

namespace asterism::keys::zookeeper {

struct Server {
  ServiceContext context;
  Group group{context.member};
  Rounds rounds{group, context.executor};
  RequestLimits limits{context.access};
  std::vector<Bytes> spare_buffers{};  // for the pipelines
  uint16_t port = 0;
  uint64_t requests = 0, replies = 0, events = 0;
  uint64_t outstanding = 0;  // requests that wait for their replies
};

}  // namespace asterism::keys::zookeeper
