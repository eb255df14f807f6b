// Requests over HTTP of machines that join with a token, and of the command that makes tokens:
//
//   GET  /join/authority   {"cluster", "authority"}: the nodes' CA, in PEM; "" where nodes speak plainly. No secret.
//   POST /join/settings    what a machine needs to be a node, and its certificate, against the token. Optional are
//                          "names", host names for the certificate, "cores", and "replaces", a dead machine's name.
//   POST /join/begin       has that machine join, as POST /members/add does; optional are "replaces", "lose_data" and
//                          "any_id", with which it takes the ids that are free then. Answers the first as "id".
//   POST /tokens/add, /tokens/list, /tokens/drop   of a caller that can read the node's folder, or of a superuser.
//
// Bodies are JSON objects. A token is checked in the same time whether it exists or not, not too often for one address,
// and every attempt is audited.
#pragma once

#include <map>

#include "engine/base/token_bucket.h"
#include "front/http/http.h"
#include "node/node.h"

namespace asterism {

/// Used by one core. Its arguments must outlive it.
class JoinRequests {
 public:
  /// How often one address may try a token.
  static constexpr double tries_rate = 1, tries_burst = 10;
  static constexpr size_t addresses_max = 1024;

  JoinRequests(Node& node, Executor& executor, const Clock& clock, NodeEnvironment& environment);

  /// For machines that join. Each body is small.
  void add_routes(HttpRouter& router);
  /// For commands with the folder's secret or a superuser's login.
  void add_token_routes(HttpRouter& router);

 private:
  struct Joiner;
  Task<HttpResponse> authority(HttpRequest request);
  Task<HttpResponse> settings(HttpRequest request);
  Task<HttpResponse> begin(HttpRequest request);
  Task<HttpResponse> change_tokens(HttpRequest request, const char* what);

  bool may_try(const std::string& host);
  /// What both requests of a machine begin with. Errors: corrupt, overloaded, unauthorized.
  Result<Joiner> admit(const HttpRequest& request);
  Task<Result<HttpResponse>> give_settings(Joiner joiner);
  /// Returns the id of the machine's first node.
  Task<Result<NodeId>> begin_joining(Joiner joiner);
  /// Where this node does not have the authority's key: words that say which one does. Errors: invalid_argument.
  Task<Status> check_can_sign();
  Result<std::string> token_list() const;

  Node& node_;
  Executor& executor_;
  const Clock& clock_;
  NodeEnvironment& environment_;
  std::map<std::string, TokenBucket> tries_;  // by address
};

}  // namespace asterism
