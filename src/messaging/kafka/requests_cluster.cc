// Requests about what is served, and where.
#include "messaging/kafka/broker.h"
#include "messaging/partitioned_log.h"

namespace asterism::kafka {

constexpr Duration coordinator_search_limit = 5s;
constexpr int16_t many_keys_version = 4;

Task<ApiVersionsResponse> Broker::serve(Client&, ApiVersionsRequest, int16_t) {
  ApiVersionsResponse response;
  for (const Api& api : apis())
    if (is_announced(api))
      response.api_keys.push_back({static_cast<int16_t>(api.key), api.oldest_announced(), api.newest});
  co_return response;
}

/// Many clients repeat this request after any error. So it names a node even for a group whose name is too long, or for
/// a transaction, and that node refuses the next request.
Task<FindCoordinatorResponse> Broker::serve(Client&, FindCoordinatorRequest request, int16_t version) {
  FindCoordinatorResponse response;
  const Instant deadline = context().executor.now() + coordinator_search_limit;
  for (const std::string& key : request.keys) {
    auto& answered = response.coordinators.emplace_back();
    answered.key = key;
    if (request.kind == CoordinatorKind::transaction && version < many_keys_version) {
      // Librdkafka, which asks in these versions, gives up after no other error, here or in InitProducerId.
      answered.error = Error::transactional_id_authorization_failed;
      answered.error_message = no_transactions;
      continue;
    }
    if (request.kind != CoordinatorKind::transaction && request.kind != CoordinatorKind::group) {
      answered.error = Error::invalid_request;
      answered.error_message = "Only coordinators of consumer groups are supported.";
      continue;
    }
    NodeId found = context().self;
    if (request.kind == CoordinatorKind::group) found = co_await log_.find_coordinator(key, deadline);
    Address address;
    for (const NodeInfo* node : context().member.cluster.nodes_and_joiner())
      if (node->id == found) address = node->client_address(endpoint_name);
    if (address.port == 0) {
      answered.error = Error::coordinator_not_available;
      continue;
    }
    answered.node_id = static_cast<int32_t>(found.value);
    answered.host = address.host;
    answered.port = address.port;
  }
  co_return response;
}

}  // namespace asterism::kafka
