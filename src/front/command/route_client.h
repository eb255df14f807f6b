// Calls a service's JSON routes (front/service/json_router.h) on any node of a cluster.
#pragma once

#include <boost/json/object.hpp>

#include "engine/runtime/task.h"
#include "front/command/open_cluster.h"
#include "front/http/http_message.h"

namespace asterism {

/// What the commands of a service tell people, and where they depart from the rule of RouteClient.
struct RouteService {
  std::string absent;     // the message if the nodes lack the route
  std::string stopped{};  // the message if no node answers; if it is empty, open() takes no_node_runs()
  /// A node's refusal is final even if it is a 503, because the routes have state on that node.
  bool first_answer_counts = false;
  /// The message for an answer that is no JSON begins with its status.
  bool tells_status = false;
};

struct RouteCall {
  std::string path;
  boost::json::object body{};
  std::string exact_body{};  // JSON that is sent instead of `body`
  HttpMethod method = HttpMethod::post;
  /// The cluster may get the call twice: it changes nothing, or the second has no further effect.
  bool repeatable = false;
  Duration limit = 30s;  // for each node
  /// For how long the nodes are asked again. Zero: each is asked once.
  Duration patience{0};
};

/// The rule: a call goes on to the next node if this node has certainly done nothing: it cannot be reached, lacks the
/// route, or answers with the code `unavailable`. If the outcome is open, after a lost answer or another 503, only a
/// repeatable call goes on. The next call begins at the node that answered. Takes one call at a time.
class RouteClient {
 public:
  /// The core must outlive it. Nodes whose certificate cannot be read are left out. Errors: those of open_cluster().
  static Result<RouteClient> open(RealCore& core, const std::string& data, RouteService service);
  /// `plain`: for nodes without TLS.
  RouteClient(Network& plain, std::vector<OpenedNode> nodes, RouteService service)
      : plain_(&plain), nodes_(std::move(nodes)), service_(std::move(service)) {}

  /// Errors: unsupported if the nodes lack the route; unavailable if none answers, or with 503; not_found for that
  /// code and invalid_argument for other refusals, in the node's words; those of http_call() if not repeatable.
  Task<Result<boost::json::object>> call(RouteCall call);
  /// The text of the latest answer, for fractions and large integers, which call() reads inexactly.
  const std::string& exact_answer() const { return exact_answer_; }

 private:
  struct Attempt;
  Task<Attempt> ask(const OpenedNode& node, const RouteCall& call);
  Attempt read_response(const HttpResponse& response);
  bool goes_on(const Attempt& attempt, const RouteCall& call) const;

  Network* plain_;
  std::vector<OpenedNode> nodes_;
  RouteService service_;
  size_t current_ = 0;
  std::string exact_answer_;
  bool answered_ = false;  // a node has answered with JSON
};

}  // namespace asterism
