// debug_traceTransaction, debug_traceBlockBy… and debug_traceCall; trace_transaction and trace_block.
#include "services/ledgers/ethereum/block_builder.h"
#include "services/ledgers/ethereum/flat_tracer.h"
#include "services/ledgers/ethereum/imported_blocks.h"
#include "services/ledgers/ethereum/prestate.h"
#include "services/ledgers/ethereum/simulation.h"
#include "services/ledgers/ethereum/trace_tracers.h"

namespace asterism::ledgers {
namespace {

Bytes refuse_large(Query& query) {
  query.call.fail({.code = RpcError::refused,
                   .message = "the trace is too large: ask for less, as with disableStack or callTracer"});
  return {};
}

/// A transaction or call to trace.
struct Traced {
  uint64_t gas_limit;
  const WorldState& state;
  Participants participants;
  json::object place;  // what flat traces say of its block
  /// Executes once on the state and gives what came of it, or nothing where it cannot.
  std::function<std::optional<Execution>(Tracer&)> run;
};

// Each tracer gives JSON text, which is empty where the query has failed.

Bytes trace_prestate(Query& query, const json::value& config, const Traced& traced) {
  RpcCall& call = query.call;
  call.expect_members(config, "tracerConfig", {"diffMode", "disableCode", "disableStorage"});
  const bool difference = call.flag(member(config, "diffMode"));
  const bool no_code = call.flag(member(config, "disableCode")),
             no_storage = call.flag(member(config, "disableStorage"));
  AccessTracer tracer;
  const auto execution = traced.run(tracer);
  if (!execution) return {};
  json::object found = prestate(traced.state, traced.participants, tracer, *execution, difference);
  const auto strip = [&](json::object& accounts) {
    for (json::key_value_pair& account : accounts) {
      if (no_code) account.value().as_object().erase("code");
      if (no_storage) account.value().as_object().erase("storage");
    }
  };
  strip(difference ? found.at("pre").as_object() : found);
  if (difference) strip(found.at("post").as_object());
  return json::serialize(found);
}

Bytes trace_calls(Query& query, const json::value& config, const Traced& traced) {
  RpcCall& call = query.call;
  call.expect_members(config, "tracerConfig", {"onlyTopCall", "withLog"});
  CallTracer tracer(call.flag(member(config, "onlyTopCall")), call.flag(member(config, "withLog")), answer_bytes_max);
  const auto execution = traced.run(tracer);
  if (!execution) return {};
  auto outermost = tracer.take();
  if (!outermost) return refuse_large(query);
  (*outermost)["gas"] = quantity(traced.gas_limit);
  (*outermost)["gasUsed"] = quantity(execution->gas_used);
  return json::serialize(*outermost);
}

void add_place(json::array& traces, const json::object& place) {
  for (json::value& trace : traces) trace.as_object().insert(place.begin(), place.end());
}

Bytes trace_flat_calls(Query& query, const json::value& config, const Traced& traced) {
  RpcCall& call = query.call;
  call.expect_members(config, "tracerConfig", {"convertParityErrors", "includePrecompiles"});
  FlatTracer tracer({.parity_errors = call.flag(member(config, "convertParityErrors")),
                     .precompiles = call.flag(member(config, "includePrecompiles")),
                     .bytes_max = answer_bytes_max});
  if (!traced.run(tracer)) return {};
  auto traces = tracer.take();
  if (!traces) return refuse_large(query);
  add_place(*traces, traced.place);
  return json::serialize(*traces);
}

Bytes trace_selectors(const Traced& traced) {
  SelectorTracer tracer;
  if (!traced.run(tracer)) return {};
  json::object counts;
  for (const auto& [selector, count] : tracer.counts) counts[selector] = count;
  return json::serialize(counts);
}

Bytes trace_steps(Query& query, const json::value& options, const Traced& traced) {
  const auto flag = [&](const char* name) { return query.call.flag(member(options, name)); };
  StepTracer tracer({.stack = !flag("disableStack"),
                     .memory = flag("enableMemory") || member(options, "disableMemory") == false,
                     .storage = !flag("disableStorage"),
                     .return_data = flag("enableReturnData") || member(options, "disableReturnData") == false,
                     .bytes_max = answer_bytes_max});
  const auto execution = traced.run(tracer);
  if (!execution) return {};
  const auto steps = tracer.take();
  if (!steps) return refuse_large(query);
  return fmt::format(R"({{"gas":{},"failed":{},"returnValue":"0x{}","structLogs":[{}]}})", execution->gas_used,
                     execution->outcome != Outcome::success, to_hex(execution->output), *steps);
}

Bytes trace(Query& query, const json::value& options, const Traced& traced) {
  // `timeout` and `reexec` are bounds that always hold: gas ends a trace, and all states are kept.
  query.call.expect_members(options, "options",
                            {"tracer", "tracerConfig", "timeout", "reexec", "disableStack", "disableStorage",
                             "enableMemory", "disableMemory", "enableReturnData", "disableReturnData"});
  const json::value &name = member(options, "tracer"), &config = member(options, "tracerConfig");
  if (name == "prestateTracer") return trace_prestate(query, config, traced);
  if (name == "callTracer") return trace_calls(query, config, traced);
  if (name == "flatCallTracer") return trace_flat_calls(query, config, traced);
  query.call.expect_members(config, "tracerConfig", {});
  if (name == "4byteTracer") return trace_selectors(traced);
  if (name.is_null() || name == "") return trace_steps(query, options, traced);
  query.call.fail(
      {.code = RpcError::refused,
       .message =
           "unknown tracer: there are the default one, callTracer, flatCallTracer, prestateTracer and 4byteTracer"});
  return {};
}

json::object place_of(const MinedBlock& mined, size_t index) {
  return {{"blockHash", hex(mined.hash)},
          {"blockNumber", mined.block.header.number},
          {"transactionHash", hex(transaction_hash(mined.block.transactions[index]))},
          {"transactionPosition", index}};
}

/// Runs the transactions of a block again.
class Replay {
 public:
  Replay(Query& query, const MinedBlock& mined)
      : query_(query),
        mined_(mined),
        revision_(mined.imported ? mined.imported->rules.revision : development_revision),
        context_(mined.imported ? context_of(mined.block.header, block_rules(mined.imported->rules, query.chain))
                                : context_of(mined.block.header, query.chain)),
        state_(query.chain.state(mined.block.header.number - 1)) {
    // The chain's own blocks call no contracts of the protocol.
    if (mined.imported) begin_block(mined.block.header, context_, revision_, state_, workspaces_);
  }

  /// The one after those that pass() has seen.
  std::optional<Execution> run(Tracer* tracer) {
    Result<Execution> execution =
        execute(mined_.block.transactions[next_], mined_.outcomes[next_].sender, state_, context_, revision_,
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
  /// Traces the next one, and passes it.
  Bytes trace_next(const json::value& options) {
    const Transaction& transaction = mined_.block.transactions[next_];
    const Address& coinbase = mined_.block.header.coinbase;
    std::optional<Execution> execution;
    Bytes text = trace(query_, options,
                       {.gas_limit = transaction.gas_limit,
                        .state = state_,
                        .participants = {mined_.outcomes[next_].sender, coinbase, transaction.to.value_or(coinbase)},
                        .place = place_of(mined_, next_),
                        .run = [&](Tracer& tracer) { return execution = run(&tracer); }});
    if (execution) pass(*execution);
    return text;
  }

 private:
  Query& query_;
  const MinedBlock& mined_;
  const Revision revision_;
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
  if (replay.go_to(place->index)) query.text = replay.trace_next(query.call.at(1));
  return {};
}

json::value trace_whole_block(Query& query) {
  const uint64_t number = query.block_number(query.call.at(0));
  if (query.is_earlier(number) && !query.failed()) {
    const json::value which = Query::names_hash(query.call.at(0)) ? query.call.at(0) : quantity(number);
    return query.ask_earlier(query.call.method(), {which, query.call.at(1)});
  }
  const MinedBlock mined = query.chain.block(number).value_or(MinedBlock{});
  if (query.failed() || mined.outcomes.empty()) return json::array{};
  Replay replay(query, mined);
  for (const Transaction& transaction : mined.block.transactions) {
    query.text += fmt::format(R"({}{{"txHash":"0x{}","result":{}}})", query.text.empty() ? '[' : ',',
                              to_hex(transaction_hash(transaction).view()), replay.trace_next(query.call.at(1)));
    if (query.text.size() > answer_bytes_max) refuse_large(query);
    if (query.failed()) break;
  }
  query.text += ']';
  return {};
}

/// Parity's traces of the transactions in [from, to).
json::value flat_traces(Query& query, const MinedBlock& mined, size_t from, size_t to) {
  json::array all;
  if (query.failed() || from == to) return all;
  Replay replay(query, mined);
  FlatTracer tracer({.bytes_max = answer_bytes_max});
  for (size_t i = from; i < to; ++i) {
    const auto execution = replay.go_to(i) ? replay.run(&tracer) : std::nullopt;
    if (!execution) return {};
    replay.pass(*execution);
    auto traces = tracer.take();
    if (!traces) {
      refuse_large(query);
      return {};
    }
    add_place(*traces, place_of(mined, i));
    for (json::value& trace : *traces) all.push_back(std::move(trace));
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
  json::object options = query.call.map(query.call.at(2), "options");
  Simulation simulation = Simulation::at(query, query.call.at(1));
  simulation.change(member(query.call.at(2), "stateOverrides"), member(query.call.at(2), "blockOverrides"));
  options.erase("stateOverrides");
  options.erase("blockOverrides");
  query.text = trace(query, options,
                     {.gas_limit = gas,
                      .state = simulation.state(),
                      .participants = {request.from, request.to.value_or(request.from)},
                      .place = {},
                      .run = [&](Tracer& tracer) { return simulation.run(request, gas, &tracer); }});
  return {};
}

constexpr QueryMethod trace_method_table[] = {
    {"debug_traceTransaction", trace_transaction, 2},     {"debug_traceBlockByNumber", trace_whole_block, 2},
    {"debug_traceBlockByHash", trace_whole_block, 2},     {"debug_traceCall", trace_call, 3},
    {"trace_transaction", flat_traces_of_transaction, 1}, {"trace_block", flat_traces_of_block, 1},
};

}  // namespace

std::span<const QueryMethod> trace_methods() { return trace_method_table; }

}  // namespace asterism::ledgers
