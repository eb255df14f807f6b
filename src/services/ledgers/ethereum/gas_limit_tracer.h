// Detects whether an execution could have had another result with a higher gas limit.
#pragma once

#include "services/ledgers/evm/opcode.h"
#include "services/ledgers/evm/tracer.h"

namespace asterism::ledgers {

class GasLimitTracer final : public Tracer {
 public:
  /// Solidity passes the result of GAS straight to a call. That use matters only if the callee runs out of gas.
  void instruction(const Frame& frame, uint64_t pc, const uint256*, int64_t, int64_t) override {
    if (frame.code.begin()[pc] != op_gas) return;
    const uint8_t next = frame.code.begin()[pc + 1];  // code is padded
    depends_on_limit |= next != op_call && next != op_staticcall && next != op_delegatecall;
  }
  void call_ends(const Message&, const CallResult& result) override {
    depends_on_limit |= result.outcome != Outcome::success && result.outcome != Outcome::revert;
  }

  bool depends_on_limit = false;
};

}  // namespace asterism::ledgers
