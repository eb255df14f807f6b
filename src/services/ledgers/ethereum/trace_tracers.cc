#include "services/ledgers/ethereum/trace_tracers.h"

#include <iterator>

#include "services/ledgers/ethereum/block_builder.h"
#include "services/ledgers/evm/opcode.h"
#include "services/ledgers/evm/precompile.h"
#include "services/ledgers/evm/solidity.h"

namespace asterism::ledgers {
namespace {

constexpr size_t cost_digits = 20;  // of any 64-bit number

std::string word(const uint256& value) { return to_hex(to_hash(value).view()); }

const char* kind_of(CallKind kind) {
  switch (kind) {
    case CallKind::call:
      return "CALL";
    case CallKind::callcode:
      return "CALLCODE";
    case CallKind::delegatecall:
      return "DELEGATECALL";
    case CallKind::staticcall:
      return "STATICCALL";
    case CallKind::create:
      return "CREATE";
    case CallKind::create2:
      return "CREATE2";
  }
  return "";
}

}  // namespace

/// Numbers in JSON may have blanks behind them.
void StepTracer::set_cost(const Step& step, int64_t cost) {
  if (step.cost_at == 0) return;
  text_.replace(step.cost_at, cost_digits, fmt::format("{:<{}}", std::max<int64_t>(cost, 0), cost_digits));
}

void StepTracer::add_storage(const Frame& frame, uint8_t opcode, const uint256* top) {
  auto& slots = storage_[frame.message.recipient];
  if (opcode == op_sstore) slots[top[0]] = top[-1];
  if (opcode == op_sload) {
    JournaledState& state = frame.state;
    slots[top[0]] = state.slot(frame.self, top[0]).value;
  }
  text_ += ",\"storage\":{";
  for (auto it = slots.begin(); it != slots.end(); ++it)
    fmt::format_to(std::back_inserter(text_), R"({}"{}":"{}")", it == slots.begin() ? "" : ",", word(it->first),
                   word(it->second));
  text_ += '}';
}

void StepTracer::instruction(const Frame& frame, uint64_t pc, const uint256* top, int64_t gas, int64_t cost) {
  if (full_ || text_.size() > options_.bytes_max) {
    full_ = true;
    return;
  }
  Step& step = open_.back();
  set_cost(step, step.gas - gas + step.returned);
  const uint8_t opcode = frame.code.begin()[pc];
  const std::string_view name = opcodes[opcode].name;
  fmt::format_to(std::back_inserter(text_), R"({}{{"pc":{},"op":"{}","gas":{},"gasCost":)", text_.empty() ? "" : ",",
                 pc, name.empty() ? fmt::format("opcode {:#x} not defined", opcode) : std::string(name), gas);
  step = {.cost_at = text_.size(), .gas = gas};
  text_.append(cost_digits, ' ');
  set_cost(step, cost);
  fmt::format_to(std::back_inserter(text_), R"(,"depth":{})", frame.message.depth + 1);
  if (options_.stack) {
    text_ += ",\"stack\":[";
    for (const uint256* item = frame.empty + 1; item <= top; ++item)
      fmt::format_to(std::back_inserter(text_), R"({}"{}")", item == frame.empty + 1 ? "" : ",", to_string(*item));
    text_ += ']';
  }
  if (options_.memory) {
    text_ += ",\"memory\":[";
    for (uint64_t at = 0; at + 32 <= frame.memory.size(); at += 32)
      fmt::format_to(std::back_inserter(text_), R"({}"{}")", at == 0 ? "" : ",", to_hex(frame.memory.view(at, 32)));
    text_ += ']';
  }
  if (options_.return_data && !frame.return_data.empty())
    fmt::format_to(std::back_inserter(text_), R"(,"returnData":"0x{}")", to_hex(frame.return_data));
  const auto items = static_cast<size_t>(top - frame.empty);
  if (options_.storage && (opcode == op_sload || opcode == op_sstore) && items >= opcodes[opcode].inputs)
    add_storage(frame, opcode, top);
  text_ += '}';
}

void StepTracer::call_begins(const Message&) { open_.emplace_back(); }

void StepTracer::call_ends(const Message&, const CallResult& result) {
  open_.pop_back();
  if (!open_.empty()) open_.back().returned += result.gas_left;
}

std::optional<LogEntry> log_at(const Frame& frame, uint64_t pc, const uint256* top, int64_t gas) {
  constexpr uint64_t gas_per_byte = 8;
  const uint8_t opcode = frame.code.begin()[pc];
  const auto items = static_cast<size_t>(top - frame.empty);
  if (opcode < op_log0 || opcode > op_log4 || items < opcodes[opcode].inputs) return std::nullopt;
  const uint64_t from = top[0].saturated(), size = top[-1].saturated();
  if (size > static_cast<uint64_t>(gas) / gas_per_byte) return std::nullopt;
  LogEntry log{.address = frame.message.recipient, .topics = {}, .data = {}};
  for (int i = 0; i < opcode - op_log0; ++i) log.topics.push_back(to_hash(top[-2 - i]));
  // Bytes beyond the end of memory are zero.
  if (from < frame.memory.size()) log.data = frame.memory.view(from, std::min(size, frame.memory.size() - from));
  log.data.resize(size);
  return log;
}

void SelectorTracer::call_begins(const Message& message) {
  constexpr size_t selector_bytes = 4;
  if (message.kind == CallKind::create || message.kind == CallKind::create2 || message.input.size() < selector_bytes ||
      find_precompile(message.code_address, development_revision) != nullptr)
    return;
  ++counts[fmt::format("0x{}-{}", to_hex(message.input.substr(0, selector_bytes)),
                       message.input.size() - selector_bytes)];
}

void CallTracer::instruction(const Frame& frame, uint64_t pc, const uint256* top, int64_t gas, int64_t) {
  if (!with_logs_ || full_ || (only_top_ && open_.size() > 1)) return;
  const auto log = log_at(frame, pc, top, gas);
  if (!log) return;
  json::array topics;
  for (const Hash& topic : log->topics) topics.push_back(hex(topic));
  bytes_ += 2 * log->data.size();
  json::value& logs = open_.back()["logs"];
  if (!logs.is_array()) logs = json::array{};
  logs.get_array().push_back({{"address", hex(log->address)}, {"topics", std::move(topics)}, {"data", hex(log->data)}});
}

void CallTracer::call_begins(const Message& message) {
  bytes_ += 2 * message.input.size() + 200;
  full_ |= bytes_ > bytes_max_;
  const bool creates = message.kind == CallKind::create || message.kind == CallKind::create2;
  json::object call{{"type", kind_of(message.kind)},
                    {"from", hex(message.sender)},
                    {"to", hex(creates ? message.recipient : message.code_address)},
                    {"gas", quantity(static_cast<uint64_t>(message.gas))},
                    {"gasUsed", "0x0"},
                    {"input", full_ ? json::value("0x") : hex(message.input)}};
  if (message.kind != CallKind::staticcall && message.kind != CallKind::delegatecall)
    call["value"] = quantity(message.value);
  open_.push_back(std::move(call));
}

void CallTracer::call_ends(const Message& message, const CallResult& result) {
  json::object call = std::move(open_.back());
  open_.pop_back();
  bytes_ += 2 * result.output.size();
  call["gasUsed"] = quantity(static_cast<uint64_t>(message.gas - result.gas_left));
  if (!result.output.empty() && !full_) call["output"] = hex(result.output);
  if (result.outcome != Outcome::success) {
    call["error"] = result.outcome == Outcome::revert ? "execution reverted" : to_string(result.outcome);
    if (const auto reason = result.outcome == Outcome::revert ? revert_reason(result.output) : std::nullopt)
      call["revertReason"] = *reason;
  }
  if (open_.empty()) {
    outermost_ = std::move(call);
  } else if (!only_top_ && !full_) {
    json::value& calls = open_.back()["calls"];
    if (!calls.is_array()) calls = json::array{};
    calls.get_array().push_back(std::move(call));
  }
}

}  // namespace asterism::ledgers
