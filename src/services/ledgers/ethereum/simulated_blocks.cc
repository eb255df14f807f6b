// eth_simulateV1: blocks that are not mined, each after the one before, with changes by hand between them.
#include <algorithm>

#include "services/ledgers/ethereum/block_builder.h"
#include "services/ledgers/ethereum/chain_json.h"
#include "services/ledgers/ethereum/fill.h"
#include "services/ledgers/ethereum/simulation.h"
#include "services/ledgers/ethereum/transfer_tracer.h"

namespace asterism::ledgers {
namespace {

constexpr uint64_t blocks_max = 256;
constexpr uint64_t block_interval_s = 12;
constexpr uint64_t simulated_gas_max = 50'000'000;  // of all blocks together
constexpr uint64_t least_gas = 21'000;              // of any transaction

// The codes of the specification.
constexpr int block_full = -38015, number_not_higher = -38020, time_not_later = -38021, too_much = -38026,
              failed_call = -32015;

/// Why a call has no place in its block, by the words of execute().
int error_code_of(std::string_view why) {
  constexpr std::pair<std::string_view, int> codes[] = {{"nonce too low", -38010},
                                                        {"nonce too high", -38011},
                                                        {"max fee per gas less", -38012},
                                                        {"intrinsic gas too low", -38013},
                                                        {"insufficient gas for floor", -38013},
                                                        {"insufficient funds", -38014},

                                                        {"max initcode size", -38025}};
  const auto found = std::ranges::find_if(codes, [&](const auto& code) { return why.starts_with(code.first); });
  return found == std::end(codes) ? RpcError::refused : found->second;
}

class SimulatedChain {
 public:
  SimulatedChain(Query& query, uint64_t after)
      : query_(query),
        call_(query.call),
        validates_(call_.flag(member(call_.at(0), "validation"))),
        traces_transfers_(call_.flag(member(call_.at(0), "traceTransfers"))),
        shows_transactions_(call_.flag(member(call_.at(0), "returnFullTransactions"))),
        state_(query.chain.state(after)) {
    const MinedBlock first = query.chain.block(after).value_or(MinedBlock{});
    latest_ = first.block.header;
    hashes_[latest_.number] = first.hash;
  }

  /// And empty ones before it, where its number is higher than the next.
  void add_block(const json::value& wanted) {
    call_.expect_members(wanted, "block", {"blockOverrides", "stateOverrides", "calls"});
    const json::value& overrides = member(wanted, "blockOverrides");
    const uint64_t last = next_block(overrides).header.number;
    if (last <= latest_.number)
      return fail(number_not_higher, fmt::format("block numbers must be in order: {} <= {}", last, latest_.number));
    if (last - latest_.number > blocks_max - blocks_.size()) return fail_too_many();
    while (latest_.number + 1 < last) add(next_block({}), {});
    Next next = next_block(overrides);
    if (next.header.timestamp <= latest_.timestamp)
      return fail(time_not_later,
                  fmt::format("block timestamps must be in order: {} <= {}", next.header.timestamp, latest_.timestamp));
    override_accounts(call_, member(wanted, "stateOverrides"), state_);
    add(next, member(wanted, "calls"));
  }
  json::array take() { return std::move(blocks_); }

 private:
  void fail(int code, std::string why) { call_.fail({.code = code, .message = std::move(why)}); }
  void fail_too_many() { fail(too_much, fmt::format("more than {} blocks", blocks_max)); }

  struct Next {
    BlockHeader header;
    BlockContext context;
    bool limits_gas;  // a call without gas gets no more than is left in the block
  };
  Next next_block(const json::value& overrides) {
    BlockHeader header = header_after(latest_, hashes_.at(latest_.number));
    header.timestamp = latest_.timestamp + block_interval_s;
    header.difficulty = latest_.difficulty;
    header.mix_hash = {};
    if (!validates_) header.base_fee = 0;
    BlockContext context = context_of(header, query_.chain);
    context.block_hash = [this](uint64_t number) {
      const auto found = hashes_.find(number);
      return found == hashes_.end() ? query_.chain.block_hash(number) : found->second;
    };
    context = override_block(call_, overrides, header, std::move(context));
    return {std::move(header), std::move(context), limits_gas_ || !member(overrides, "gasLimit").is_null()};
  }

  void add(const Next& next, const json::value& calls) {
    // A genesis.json may bring the protocol's contracts, which geth's simulated blocks call.
    if (query_.chain.settings().genesis_file)
      begin_block(next.header, next.context, development_revision, state_, workspaces_);
    BlockBuilder builder(next.header, next.context, query_.chain, state_, workspaces_);
    std::vector<Execution> executions;
    std::vector<std::vector<LogEntry>> with_transfers;
    for (const json::value& wanted : call_.list(calls, "calls")) {
      TransferTracer tracer;
      const TransactionRequest request = call_.transaction(wanted);
      const Transaction transaction = transaction_for(request, builder.gas_left(), next.limits_gas);
      if (query_.failed()) return;
      Result<Execution> execution = builder.add(
          transaction, request.from, {.tracer = traces_transfers_ ? &tracer : nullptr, .is_question = !validates_});
      if (!execution) return fail(error_code_of(execution.error().message), "err: " + execution.error().message);
      gas_left_ -= std::min(gas_left_, execution->gas_used);
      executions.push_back(std::move(*execution));
      with_transfers.push_back(std::move(tracer.logs));
    }
    std::ranges::move(builder.printed(), std::back_inserter(query_.printed));
    MinedBlock mined = builder.finish();
    json::object block = to_json(mined, shows_transactions_);
    if (traces_transfers_) {
      for (size_t i = 0; i < with_transfers.size(); ++i) mined.outcomes[i].logs = std::move(with_transfers[i]);
    }
    json::array results;
    for (size_t i = 0; i < executions.size(); ++i) results.push_back(result_of(executions[i], mined, i));
    block["calls"] = std::move(results);
    blocks_.push_back(std::move(block));
    limits_gas_ = next.limits_gas;
    hashes_[next.header.number] = mined.hash;
    latest_ = std::move(mined.block.header);
  }

  Transaction transaction_for(const TransactionRequest& request, uint64_t gas_of_block, bool limits_gas) {
    if (gas_left_ < least_gas) fail(too_much, fmt::format("the calls use more than {} gas", simulated_gas_max));
    if (request.gas.value_or(0) > gas_of_block) fail(block_full, "err: gas limit of the block exceeded");
    Transaction transaction = as_call(request, 0);
    const uint64_t most =
        std::min({limits_gas ? gas_of_block : UINT64_MAX, validates_ ? transaction_gas_max : UINT64_MAX,
                  std::max(least_gas, affordable_gas(transaction, request.from, state_))});
    transaction.gas_limit = std::min(request.gas.value_or(most), gas_left_);
    transaction.chain_id = request.chain_id.value_or(query_.chain.settings().chain_id());
    transaction.nonce = request.nonce.value_or(state_.account(request.from).value_or(Account{}).nonce);
    return transaction;
  }

  static json::object result_of(const Execution& execution, const MinedBlock& mined, size_t index) {
    const bool succeeded = execution.outcome == Outcome::success;
    json::object result{{"returnData", hex(execution.output)},
                        {"logs", receipt_to_json(mined, index).at("logs")},
                        {"gasUsed", quantity(execution.gas_used)},
                        {"maxUsedGas", quantity(execution.gas_before_refund)},
                        {"status", succeeded ? "0x1" : "0x0"}};
    if (succeeded) return result;
    const RpcError error = to_error(execution);
    const bool reverted = execution.outcome == Outcome::revert;
    json::object& shown = result["error"].emplace_object();
    shown["code"] = reverted ? error.code : failed_call;
    shown["message"] = reverted ? error.message : "vm execution error: " + error.message;
    if (error.data) shown["data"] = *error.data;
    return result;
  }

  Query& query_;
  RpcCall& call_;
  const bool validates_, traces_transfers_, shows_transactions_;
  bool limits_gas_ = validates_;  // or a block has chosen a gas limit, which later ones inherit
  TrieState state_;
  BlockHeader latest_;
  std::map<uint64_t, Hash> hashes_;
  uint64_t gas_left_ = simulated_gas_max;
  Workspaces workspaces_;
  json::array blocks_;
};

json::value simulate(Query& query) {
  query.call.expect_members(query.call.at(0), "options",
                            {"blockStateCalls", "validation", "traceTransfers", "returnFullTransactions"});
  const json::value& wanted = member(query.call.at(0), "blockStateCalls");
  if (!wanted.is_array() || wanted.get_array().empty())
    query.call.fail({.code = RpcError::invalid_parameters, .message = "there are no blockStateCalls"});
  const uint64_t after = query.block_number(query.call.at(1));
  if (query.failed()) return {};
  SimulatedChain chain(query, after);
  for (const json::value& block : wanted.get_array()) {
    chain.add_block(block);
    if (query.failed()) return {};
  }
  return chain.take();
}

constexpr QueryMethod simulation_method_table[] = {{"eth_simulateV1", simulate, 2}};

}  // namespace

std::span<const QueryMethod> simulation_methods() { return simulation_method_table; }

}  // namespace asterism::ledgers
