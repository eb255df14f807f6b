// Requests about what is served, and where.
#include "services/log/kafka/broker.h"
#include "services/log/partitions/partitioned_log.h"

namespace asterism::kafka {

constexpr Duration coordinator_search_limit = 5s;

struct Feature {
  const char* name;
  int16_t version;
};
constexpr Feature features[] = {{"transaction.version", 2}, {"group.version", 1}, {"share.version", 1}};

Task<ApiVersionsResponse> Broker::serve(Client&, ApiVersionsRequest, int16_t version) {
  ApiVersionsResponse response;
  for (const Api& api : apis())
    if (is_announced(api))
      response.api_keys.push_back({static_cast<int16_t>(api.key), api.oldest_announced(), api.newest});
  // Clients take the features with the highest epoch that any node names.
  response.finalized_features_epoch = context().member.cluster.level();
  for (const Feature& feature : features) {
    // Clients of version 3 fail on a lowest version of 0.
    response.supported_features.push_back({feature.name, static_cast<int16_t>(version >= 4 ? 0 : 1), feature.version});
    response.finalized_features.push_back({feature.name, feature.version, feature.version});
  }
  co_return response;
}

/// Many clients repeat this request after any error. So it names a node even for a name that is too long, and that
/// node refuses the next request.
Task<FindCoordinatorResponse> Broker::serve(Client& client, FindCoordinatorRequest request, int16_t) {
  FindCoordinatorResponse response;
  Slicer slicer;
  const Instant deadline = context().executor.now() + coordinator_search_limit;
  const bool is_transaction = request.kind == CoordinatorKind::transaction;
  response.coordinators.reserve(request.keys.size());
  for (const std::string& key : request.keys) {
    co_await slicer.after_item();
    auto& answered = response.coordinators.emplace_back();
    answered.key = key;
    if (!is_transaction && request.kind != CoordinatorKind::group)
      set_error(answered, Error::invalid_request,
                "Only coordinators of consumer groups and of transactions are supported.");
    else if (!is_transaction && !client.may_in_group(Permission::describe, key))
      answered.error = Error::group_authorization_failed;
    else if (is_transaction && !client.may_transact(Permission::describe, key))
      answered.error = Error::transactional_id_authorization_failed;
    if (answered.error != Error::none) continue;
    const NodeId found = co_await (is_transaction ? log_.transactions().find_coordinator(key, deadline)
                                                  : log_.find_coordinator(key, deadline));
    Address address;
    for (const NodeInfo* node : context().member.cluster.nodes_and_joiners())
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
