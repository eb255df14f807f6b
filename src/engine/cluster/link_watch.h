// Finds the nodes that this one cannot reach although others can, and which end of such a link gives way.
#pragma once

#include "engine/cluster/member.h"

namespace asterism {

/// Asks a witness about the nodes that do not answer. While all answer, it sends nothing. Used by one core.
class LinkWatch {
 public:
  /// The other end of a broken link, as a witness finds it.
  struct Link {
    NodeVerdict verdict{};
    size_t broken_links = 0;  // that it knows of
    Instant since{0}, confirmed{0};
  };

  /// Registers its RPC handler. The member must outlive it.
  explicit LinkWatch(Member& member);
  void start();
  void stop() { tasks_.cancel(); }

  /// Also those that were found a moment ago.
  const std::map<NodeId, Link>& links() const { return links_; }
  /// The other ends of the links that have been broken for some seconds.
  std::vector<NodeId> unreached() const;
  /// Whether this node should step aside. Of two ends that is the one with more broken links, then with the higher id,
  /// unless the other has stepped aside.
  bool yields() const;

 private:
  Task<void> run();
  NodeId choose_witness() const;
  Task<void> ask_witness(std::vector<NodeId> silent);
  Task<Result<Bytes>> testify(RpcRequest request);

  Member& member_;
  Executor& executor_;
  std::map<NodeId, Link> links_;
  NodeId witness_;          // that was asked last
  Instant eager_until_{0};  // a node went up or down shortly before
  TaskGroup tasks_;
};

}  // namespace asterism
