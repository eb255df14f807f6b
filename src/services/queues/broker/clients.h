// The open connections of all nodes, for operators.
#pragma once

#include <list>

#include "engine/cluster/member.h"
#include "services/queues/queue.pb.h"

namespace asterism::queues {

struct ClientLink;

class Clients {
 public:
  /// Of one node's answer.
  static constexpr size_t answer_bytes_max = 12 << 20;

  /// Registers the RPC. The member must outlive it.
  explicit Clients(Member& member);

  /// Of the nodes that are up. Errors: too_large; unavailable, timeout.
  Task<Result<std::vector<proto::ClientConnection>>> list(proto::ClientsQuestion question);

  /// Of this node. A link adds and removes itself.
  std::list<const ClientLink*> links;

 private:
  Result<Bytes> answer(BytesView question) const;

  Member& member_;
};

}  // namespace asterism::queues
