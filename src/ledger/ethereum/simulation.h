// Runs what is no transaction: questions of clients, which change nothing.
#pragma once

#include "ledger/ethereum/query.h"
#include "ledger/evm/execute.h"

namespace asterism::ledger {

/// The most gas that a question may use, and with it its time.
inline constexpr uint64_t question_gas_max = 30'000'000;

/// Changes accounts as the parameter "state overrides" says.
void override_accounts(RpcCall& call, const json::value& accounts, TrieState& state);

/// A place in the chain to ask questions at. Every question sees the same state.
class Simulation {
 public:
  /// After that block, as if in it: `latest` and earlier ones; or in the next block, after those that wait for it. The
  /// query must outlive it.
  static Simulation after(Query& query, uint64_t block);
  static Simulation next(Query& query);

  /// For the questions that follow.
  void change(const json::value& accounts) { override_accounts(query_.call, accounts, state_); }
  /// Null: no tracer. The call fails where the question has no place in the block.
  std::optional<Execution> run(const TransactionRequest& request, uint64_t gas, Tracer* tracer = nullptr);

  const TrieState& state() const { return state_; }

 private:
  Simulation(Query& query, TrieState state, const BlockHeader& header);

  Query& query_;
  TrieState state_;
  BlockContext context_;
  Workspaces workspaces_;
};

/// Why an execution did not succeed, with what the contract returned, as clients decode it.
RpcError to_error(const Execution& execution);

}  // namespace asterism::ledger
