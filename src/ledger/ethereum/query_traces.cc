// debug_traceTransaction and debug_traceCall; trace_transaction and trace_block.
#include "ledger/ethereum/block_builder.h"
#include "ledger/ethereum/flat_tracer.h"
#include "ledger/ethereum/prestate.h"
#include "ledger/ethereum/simulation.h"
#include "ledger/ethereum/trace_tracers.h"

namespace asterism::ledger {
namespace {

void refuse_large(Query& query) {
  query.call.fail({.code = RpcError::refused,
                   .message = "the trace is too large: ask for less, as with disableStack or callTracer"});
}

/// `run(tracer)` executes once on the state and gives what came of it, or nothing where it cannot.
json::value trace(Query& query, const json::value& options, uint64_t gas_limit, const WorldState& state,
                  const Participants& participants, const std::function<std::optional<Execution>(Tracer&)>& run) {
  const json::value& name = member(options, "tracer");
  if (name == "prestateTracer") {
    AccessTracer tracer;
    const auto execution = run(tracer);
    if (!execution) return {};
    const bool difference = member(member(options, "tracerConfig"), "diffMode") == true;
    return prestate(state, participants, tracer, *execution, difference);
  }
  if (name == "callTracer") {
    const json::value& config = member(options, "tracerConfig");
    CallTracer tracer(member(config, "onlyTopCall") == true, member(config, "withLog") == true, answer_bytes_max);
    const auto execution = run(tracer);
    if (!execution) return {};
    auto call = tracer.take();
    if (!call) {
      refuse_large(query);
      return {};
    }
    (*call)["gas"] = quantity(gas_limit);
    (*call)["gasUsed"] = quantity(execution->gas_used);
    return std::move(*call);
  }
  if (!name.is_null()) {
    query.call.fail({.code = RpcError::refused,
                     .message = "unknown tracer: there are the default one, callTracer and prestateTracer"});
    return {};
  }
  StepTracer tracer({.stack = member(options, "disableStack") != true,
                     .memory = member(options, "enableMemory") == true,
                     .storage = member(options, "disableStorage") != true,
                     .bytes_max = answer_bytes_max});
  const auto execution = run(tracer);
  if (!execution) return {};
  const auto steps = tracer.take();
  if (!steps) {
    refuse_large(query);
    return {};
  }
  query.text = fmt::format(R"({{"gas":{},"failed":{},"returnValue":"0x{}","structLogs":[{}]}})", execution->gas_used,
                           execution->outcome != Outcome::success, to_hex(execution->output), *steps);
  return {};
}

/// Runs the transactions of a block again.
class Replay {
 public:
  Replay(Query& query, const MinedBlock& mined)
      : query_(query),
        mined_(mined),
        context_(context_of(mined.block.header, query.chain)),
        state_(query.chain.state(mined.block.header.number - 1)) {}

  /// The one after those that pass() has seen.
  std::optional<Execution> run(Tracer* tracer) {
    Result<Execution> execution =
        execute(mined_.block.transactions[next_], mined_.outcomes[next_].sender, state_, context_, development_revision,
                workspaces_, {.tracer = tracer, .sender_may_have_code = true});
    if (execution) return std::move(*execution);
    query_.call.fail({.code = RpcError::internal, .message = execution.error().message});
    return std::nullopt;
  }
  void pass(const Execution& execution) {
    state_.apply(execution.changes);
    ++next_;
  }
  /// To the transaction with that index. False where that fails.
  bool go_to(size_t index) {
    while (next_ < index) {
      const auto execution = run(nullptr);
      if (!execution) return false;
      pass(*execution);
    }
    return true;
  }
  const TrieState& state() const { return state_; }

 private:
  Query& query_;
  const MinedBlock& mined_;
  const BlockContext context_;
  TrieState state_;
  Workspaces workspaces_;
  size_t next_ = 0;
};

json::value trace_transaction(Query& query) {
  const auto place = query.chain.find_transaction(query.call.hash(query.call.at(0)));
  if (!place && query.is_fork()) return query.ask_earlier();
  if (!place) {
    query.call.fail({.code = RpcError::refused, .message = "transaction not found"});
    return {};
  }
  const MinedBlock mined = query.chain.block(place->block).value_or(MinedBlock{});
  if (query.failed()) return {};
  Replay replay(query, mined);
  if (!replay.go_to(place->index)) return {};
  const Transaction& transaction = mined.block.transactions[place->index];
  const Participants participants{mined.outcomes[place->index].sender, mined.block.header.coinbase,
                                  transaction.to.value_or(mined.block.header.coinbase)};
  return trace(query, query.call.at(1), transaction.gas_limit, replay.state(), participants,
               [&](Tracer& tracer) { return replay.run(&tracer); });
}

/// Parity's traces of the transactions in [from, to).
json::value flat_traces(Query& query, const MinedBlock& mined, size_t from, size_t to) {
  json::array all;
  if (query.failed() || from == to) return all;
  Replay replay(query, mined);
  FlatTracer tracer(answer_bytes_max);
  for (size_t i = from; i < to; ++i) {
    const auto execution = replay.go_to(i) ? replay.run(&tracer) : std::nullopt;
    if (!execution) return {};
    replay.pass(*execution);
    auto traces = tracer.take();
    if (!traces) {
      refuse_large(query);
      return {};
    }
    for (json::value& trace : *traces) {
      json::object& fields = trace.as_object();
      fields["blockHash"] = hex(mined.hash);
      fields["blockNumber"] = mined.block.header.number;
      fields["transactionHash"] = hex(transaction_hash(mined.block.transactions[i]));
      fields["transactionPosition"] = i;
      all.push_back(std::move(trace));
    }
  }
  return all;
}

/// Null where there is no such transaction, as Parity has it.
json::value flat_traces_of_transaction(Query& query) {
  const auto place = query.chain.find_transaction(query.call.hash(query.call.at(0)));
  if (!place && query.is_fork()) return query.ask_earlier();
  if (!place) return {};
  return flat_traces(query, query.chain.block(place->block).value_or(MinedBlock{}), place->index, place->index + 1);
}

json::value flat_traces_of_block(Query& query) {
  const uint64_t number = query.block_number(query.call.at(0));
  if (query.is_earlier(number)) return query.ask_earlier();
  const MinedBlock mined = query.chain.block(number).value_or(MinedBlock{});
  return flat_traces(query, mined, 0, mined.outcomes.size());
}

json::value trace_call(Query& query) {
  const TransactionRequest request = query.call.transaction(query.call.at(0));
  const uint64_t gas = request.gas.value_or(question_gas_max);
  Simulation simulation = Simulation::after(query, query.block_number(query.call.at(1)));
  simulation.change(member(query.call.at(2), "stateOverrides"));
  const Participants participants{request.from, request.to.value_or(request.from)};
  return trace(query, query.call.at(2), gas, simulation.state(), participants,
               [&](Tracer& tracer) { return simulation.run(request, gas, &tracer); });
}

constexpr QueryMethod trace_method_table[] = {
    {"debug_traceTransaction", trace_transaction},
    {"debug_traceCall", trace_call},
    {"trace_transaction", flat_traces_of_transaction},
    {"trace_block", flat_traces_of_block},
};

}  // namespace

std::span<const QueryMethod> trace_methods() { return trace_method_table; }

}  // namespace asterism::ledger
