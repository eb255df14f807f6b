// Requests over HTTP to change the cluster: POST /members/add, /members/remove, /members/remove_dead, /members/give_up,
// /members/cancel, /members/rebalance and /settings, with a JSON object. Any node takes them.
#pragma once

#include "front/http/http.h"
#include "node/node.h"

namespace asterism {

enum class MemberAction : uint8_t { add, remove, remove_dead, give_up, cancel, rebalance };
const char* to_string(MemberAction action);

/// add: {"id", "name", "address", "rpc", "cql", "http", "datacenter", "rack"}, with several nodes "cores" and, where it
/// takes the place of another machine, {"replaces": name}. Names are those of machines. rebalance: {}. The others:
/// {"name"}. Those about a dead node take {"lose_data": true}. Answers 200 with {"ok": true} once the change has begun;
/// 400 or 409 with a sentence where it is refused; 503 where the metadata log has no leader.
Task<HttpResponse> change_members(Node& node, Executor& executor, MemberAction action, HttpRequest request);

/// POST /recover with {"lose_data": bool}: Node::recover. Answers {"groups": [{"service", "what"}]}.
Task<HttpResponse> recover_groups(Node& node, Executor& executor, HttpRequest request);

/// GET /balance: {"ring", "unevenness", "unevenness_after", "load_mean", "load_matters", "load_excess",
/// "load_excess_after", "nodes": [{"name", "machine_name", "share", "share_after", "load_share", "load_share_after",
/// "tokens_moved"}], "steps": names}. `ring` differs where tokens do. A share is what the node stores, or does, beside
/// the mean of its datacenter; after: as if all steps were carried out. The mean load is in reads of a small row a
/// second by node, 0 where it is not known.
Task<HttpResponse> balance_page(Node& node, Executor& executor);

/// {"name", "verifier"}: gives the role another password, as parse_verifiers() reads it. Answers likewise.
Task<HttpResponse> reset_password(Node& node, Executor& executor, HttpRequest request);

/// {"name", "value"}, both strings. Answers likewise.
Task<HttpResponse> change_setting(Node& node, Executor& executor, HttpRequest request);

/// The machine of a request to add one; nothing where its settings make no sense.
std::optional<NodeConfig> read_joining_machine(const boost::json::object& object);
/// What the metadata gets to know of a node before it has started.
NodeInfo joiner_of(const NodeConfig& config);

}  // namespace asterism
