// Methods of JSON-RPC that change the chain, as its commands.
#pragma once

#include "services/ledgers/ethereum/rpc_call.h"

namespace asterism::ledgers {

using CommandKind = decltype(Command::what);

struct CommandMethod {
  /// One after the other; the outcome of the last one is the answer.
  std::vector<CommandKind> (*commands)(RpcCall&);
  json::value (*result)(BytesView outcome);
  size_t parameters_max = 1;
};

/// Null where there is none of that name. Methods of development chains are known by the names of several of them:
/// evm_, hardhat_, anvil_ and tenderly_ mean the same.
const CommandMethod* find_command_method(std::string_view name);

/// Whether the call can undo blocks, or changes state, clock or mining other than by a transaction or a plain block.
bool rewrites_chain(std::string_view method, const json::value& parameters);
/// Whether it adds to the chain, or uses the keys of its accounts.
bool changes_chain(std::string_view method);

/// Where a call of hardhat_reset wants the chain to begin, if not with nothing.
struct WantedFork {
  std::string url{};  // empty: the operator's
  std::optional<uint64_t> block{};
};
std::optional<WantedFork> wanted_fork(RpcCall& call);

/// Blocks that one call may ask for.
inline constexpr uint64_t blocks_asked_max = 100'000;

}  // namespace asterism::ledgers
