// What debug_traceTransaction tells of a transaction: every step, or the tree of its calls.
#pragma once

#include <map>

#include "services/ledgers/ethereum/rpc_call.h"
#include "services/ledgers/evm/tracer.h"

namespace asterism::ledgers {

/// geth's structLogs, as JSON text.
class StepTracer final : public Tracer {
 public:
  struct Options {
    bool stack = true, memory = false, storage = true, return_data = false;
    size_t bytes_max = 0;
  };
  explicit StepTracer(const Options& options) : options_(options) {}

  void instruction(const Frame& frame, uint64_t pc, const uint256* top, int64_t gas, int64_t cost) override;
  void call_begins(const Message& message) override;
  void call_ends(const Message& message, const CallResult& result) override;

  /// The steps, separated by commas. Nothing where they are too many.
  std::optional<Bytes> take() { return full_ ? std::nullopt : std::optional(std::move(text_)); }

 private:
  /// The latest step of a call, whose cost shows in the next one.
  struct Step {
    size_t cost_at = 0;  // where its text has room for it; 0: there was no step
    int64_t gas = 0;
    int64_t returned = 0;  // gas that came back from calls since
  };
  void set_cost(const Step& step, int64_t cost);
  void add_storage(const Frame& frame, uint8_t opcode, const uint256* top);

  const Options options_;
  Bytes text_;
  bool full_ = false;
  std::vector<Step> open_;  // by depth
  std::map<Address, std::map<uint256, uint256>> storage_;
};

/// The log that the instruction is about to make; nothing where it makes none, or lacks the gas for it.
std::optional<LogEntry> log_at(const Frame& frame, uint64_t pc, const uint256* top, int64_t gas);

/// geth's 4byteTracer: counts calls by their selector and the size of their arguments.
class SelectorTracer final : public Tracer {
 public:
  void call_begins(const Message& message) override;

  std::map<std::string, uint64_t> counts;
};

/// geth's callTracer.
class CallTracer final : public Tracer {
 public:
  CallTracer(bool only_top, bool with_logs, size_t bytes_max)
      : only_top_(only_top), with_logs_(with_logs), bytes_max_(bytes_max) {}

  void instruction(const Frame& frame, uint64_t pc, const uint256* top, int64_t gas, int64_t cost) override;
  void call_begins(const Message& message) override;
  void call_ends(const Message& message, const CallResult& result) override;

  /// The outermost call. Nothing where there are too many.
  std::optional<json::object> take() { return full_ ? std::nullopt : std::optional(std::move(outermost_)); }

 private:
  const bool only_top_, with_logs_;
  const size_t bytes_max_;
  size_t bytes_ = 0;
  bool full_ = false;
  std::vector<json::object> open_;
  json::object outermost_;
};

}  // namespace asterism::ledgers
