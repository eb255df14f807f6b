// The parts of queues on one node, which all protocols share.
#pragma once

#include "front/access/request_limits.h"
#include "front/clients/large_requests.h"
#include "front/clients/memory_share.h"
#include "front/service/service.h"
#include "services/queues/broker/caretaker.h"
#include "services/queues/broker/clients.h"
#include "services/queues/broker/direct_replies.h"
#include "services/queues/broker/holder.h"
#include "services/queues/broker/letter_forwarder.h"
#include "services/queues/broker/policy_keeper.h"

namespace asterism::queues {

/// Made like a Service. Used by one core.
struct Broker {
  explicit Broker(ServiceContext with) : context(std::move(with)) {}
  void stop() {
    caretaker.stop();
    letter_forwarder.stop();
    policy_keeper.stop();
    holders.stop();
  }

  /// None where no login is required. Errors: those of Authenticator::log_in.
  Task<Result<std::optional<Principal>>> log_in(Bytes user, Bytes password, Address from);
  /// Before a client uses the virtual host. Errors: not_found; timeout (the node is cut off, and has no local queues).
  Task<Status> open(Bytes vhost);
  /// Says in the log that something which a client has asked for has no effect, once for each text. The text is a
  /// constant.
  void warn_once(std::string_view text) {
    if (warned.insert(text).second) context.log.warning("{}", text);
  }

  const ServiceContext context;
  MemoryShare memory{context.memory_bytes};
  LargeRequests large_deliveries{context.executor, /*shared_bytes_max=*/64 << 20};
  RequestLimits limits{context.access};
  Exchanges exchanges{context.member};
  Discards discards{context.member};
  QueueGroups groups{context.member, exchanges, discards, context.settings};
  Holders holders{context.member, groups};
  DirectReplies direct_replies{context.member, discards};
  Clients clients{context.member};
  Caretaker caretaker{context.member, groups, exchanges};
  LetterForwarder letter_forwarder{context.member, groups, exchanges};
  PolicyKeeper policy_keeper{context.member, groups, exchanges};
  std::map<std::string, uint16_t> ports;  // on which this node listens, by their names
  // By clients of this node.
  uint64_t published = 0, delivered = 0;
  std::set<std::string_view> warned;
};

}  // namespace asterism::queues
