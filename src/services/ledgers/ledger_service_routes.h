// What the console's pages may call of a chain's JSON-RPC.
#pragma once

#include <set>

#include "front/service/service.h"
#include "services/ledgers/ledger_service_caller.h"

namespace asterism::ledgers {

using RpcMethodNames = std::set<std::string, std::less<>>;
using RpcHandler = std::function<Task<HttpResponse>(HttpRequest, Caller)>;

/// POST /ledgers/CHAIN takes calls of `questions`, POST /ledgers/CHAIN/change those of `changes`; both take batches.
/// `answer` gets what is allowed as it came.
std::vector<ServiceRoute> rpc_routes(const ServiceContext& context, std::string_view chain, RpcMethodNames questions,
                                     RpcMethodNames changes, RpcHandler answer);

}  // namespace asterism::ledgers
