// Methods of JSON-RPC that every node answers by itself: constants, and signatures with the keys of the development
// accounts.
#pragma once

#include "services/ledgers/ethereum/rpc_call.h"

namespace asterism::ledgers {

/// Tools like Hardhat's helpers serve only chains that call themselves so.
inline constexpr const char* client_version = "HardhatNetwork/compatible/asterism";

struct LocalMethod {
  json::value (*answer)(RpcCall&);
  size_t parameters_max = 0;
};

/// Null where there is none of that name.
const LocalMethod* find_local_method(std::string_view name);
/// With the key of one of the call's accounts; for any other the call fails.
Signature sign_as(RpcCall& call, const Address& account, const Hash& digest);

}  // namespace asterism::ledgers
