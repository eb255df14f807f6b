#include "services/ledgers/ethereum/flat_tracer.h"

#include "services/ledgers/ethereum/block_builder.h"
#include "services/ledgers/evm/opcode.h"
#include "services/ledgers/evm/precompile.h"

namespace asterism::ledgers {
namespace {

constexpr size_t trace_bytes = 600;  // beside input and output

bool creates(const Message& message) { return message.kind == CallKind::create || message.kind == CallKind::create2; }

const char* type_of(CallKind kind) {
  switch (kind) {
    case CallKind::callcode:
      return "callcode";
    case CallKind::delegatecall:
      return "delegatecall";
    case CallKind::staticcall:
      return "staticcall";
    default:
      return "call";
  }
}

}  // namespace

void FlatTracer::add(const char* type, json::object action) {
  json::array place;
  if (!open_.empty()) {
    place = traces_[open_.back().trace].at("traceAddress").as_array();
    place.emplace_back(open_.back().children++);
  }
  bytes_ += trace_bytes + 5 * place.size();
  traces_.push_back({{"type", type},
                     {"action", std::move(action)},
                     {"result", nullptr},
                     {"subtraces", 0},
                     {"traceAddress", std::move(place)}});
}

void FlatTracer::instruction(const Frame& frame, uint64_t pc, const uint256* top, int64_t, int64_t) {
  if (frame.code.begin()[pc] != op_selfdestruct || top == frame.empty || full_) return;
  add("suicide", {{"address", hex(frame.message.recipient)},
                  {"balance", quantity(frame.self.account.balance)},
                  {"refundAddress", hex(to_address(*top))}});
}

bool FlatTracer::leaves_out(const Message& message) const {
  return !options_.precompiles && message.depth > 0 && !creates(message) &&
         find_precompile(message.code_address, development_revision) != nullptr;
}

void FlatTracer::call_begins(const Message& message) {
  if (leaves_out(message)) return;
  bytes_ += 2 * message.input.size();
  full_ |= bytes_ > options_.bytes_max;
  if (full_) return;
  json::object action{{"from", hex(message.sender)},
                      {"gas", quantity(static_cast<uint64_t>(message.gas))},
                      {"value", quantity(message.value)}};
  action[creates(message) ? "init" : "input"] = hex(message.input);
  if (!creates(message)) {
    action["callType"] = type_of(message.kind);
    action["to"] = hex(message.code_address);
  }
  add(creates(message) ? "create" : "call", std::move(action));
  open_.push_back({traces_.size() - 1});
}

void FlatTracer::call_ends(const Message& message, const CallResult& result) {
  if (full_ || leaves_out(message)) return;
  bytes_ += 2 * result.output.size();
  json::object& trace = traces_[open_.back().trace].as_object();
  trace["subtraces"] = open_.back().children;
  open_.pop_back();
  if (result.outcome != Outcome::success) {
    trace.erase("result");
    const char* reverted = options_.parity_errors ? "Reverted" : "execution reverted";
    trace["error"] = result.outcome == Outcome::revert ? reverted : to_string(result.outcome);
    return;
  }
  json::object& shown = trace["result"].emplace_object();
  shown["gasUsed"] = quantity(static_cast<uint64_t>(message.gas - result.gas_left));
  shown[creates(message) ? "code" : "output"] = hex(result.output);
  if (creates(message)) shown["address"] = hex(message.recipient);
}

}  // namespace asterism::ledgers
