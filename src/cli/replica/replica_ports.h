// The two ports that a replica serves from the start, even before its node runs: one for an orchestrator's probes, in
// plain HTTP, and one for greetings, where both ends show certificates of the authority derived from the secret.
#pragma once

#include <memory>
#include <optional>

#include "cli/replica/replica.h"
#include "engine/runtime/real/core.h"
#include "front/http/http.h"

namespace asterism {

class Node;

class ReplicaPorts {
 public:
  /// The arguments must outlive it.
  ReplicaPorts(RealCore& core, const Replica& replica, Log log)
      : core_(core), replica_(replica), log_(std::move(log)) {}

  /// Errors: already_exists where a port is in use; invalid_argument for the certificate.
  Status listen();
  /// Greets `peer` and returns its answer. With `asks_to_join`, the peer's node also begins to add this replica.
  Task<Result<Greeting>> greet(std::string peer, bool asks_to_join);
  /// Sets the reason that /readyz gives while no node runs.
  void set_unready(std::string why) { why_unready_ = std::move(why); }
  /// For ServingNode::run_beside(): the ports answer with the node's state until the task is destroyed.
  Task<void> speak_for(Node& node);

 private:
  struct Joiner {
    Greeting greeting;
    Address from;
  };

  HttpResponse answer_greeting(const HttpRequest& request);
  Task<void> admit_joiners(Node& node);

  RealCore& core_;
  const Replica& replica_;
  Log log_;
  std::string why_unready_ = "starting";
  Node* node_ = nullptr;
  std::map<std::string, Joiner> joiners_;  // by name
  WaitQueue has_joiners_;
  std::unique_ptr<Network> tls_, peers_;
  std::unique_ptr<HttpServer> probes_, greetings_;
};

}  // namespace asterism
