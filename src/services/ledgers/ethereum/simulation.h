// Runs what is no transaction: questions of clients, which change nothing.
#pragma once

#include "services/ledgers/ethereum/query.h"
#include "services/ledgers/evm/execute.h"

namespace asterism::ledgers {

/// The most gas that a question may use, and with it its time.
inline constexpr uint64_t question_gas_max = 30'000'000;

/// Changes accounts as the parameter "state overrides" says.
void override_accounts(RpcCall& call, const json::value& accounts, TrieState& state);
/// Changes the header as the parameter "block overrides" says. Returns what contracts see in that block; `context`
/// is what they would see without.
BlockContext override_block(RpcCall& call, const json::value& overrides, BlockHeader& header, BlockContext context);

/// A place in the chain to ask questions at. Every question sees the same state.
class Simulation {
 public:
  /// After that block, as if in it: `latest` and earlier ones; or in the next block, after those that wait for it. The
  /// query must outlive it.
  static Simulation after(Query& query, uint64_t block);
  static Simulation next(Query& query);
  /// As a parameter names the block.
  static Simulation at(Query& query, const json::value& block) {
    return block == "pending" ? next(query) : after(query, query.block_number(block));
  }

  /// For the questions that follow.
  void change(const json::value& accounts, const json::value& block);
  /// Null: no tracer. The call fails where the question has no place in the block.
  std::optional<Execution> run(const TransactionRequest& request, uint64_t gas, Tracer* tracer = nullptr);

  const TrieState& state() const { return state_; }
  const BlockHeader& header() const { return header_; }

 private:
  Simulation(Query& query, TrieState state, const BlockHeader& header);

  Query& query_;
  TrieState state_;
  BlockHeader header_;
  BlockContext context_;
  bool has_chosen_base_fee_ = false;
  Workspaces workspaces_;
};

/// Why an execution did not succeed, with what the contract returned, as clients decode it.
RpcError to_error(const Execution& execution);

}  // namespace asterism::ledgers
