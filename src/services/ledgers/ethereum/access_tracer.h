// Notes the accounts and slots of storage that a transaction looks at.
#pragma once

#include <set>

#include "services/ledgers/evm/opcode.h"
#include "services/ledgers/evm/tracer.h"

namespace asterism::ledgers {

class AccessTracer final : public Tracer {
 public:
  void instruction(const Frame& frame, uint64_t pc, const uint256* top, int64_t, int64_t) override {
    const uint8_t opcode = frame.code.begin()[pc];
    const auto items = static_cast<size_t>(top - frame.empty);
    if (items < opcodes[opcode].inputs) return;
    switch (opcode) {
      case op_sload:
      case op_sstore:
        accessed[frame.message.recipient].insert(*top);
        break;
      case op_balance:
      case op_extcodesize:
      case op_extcodecopy:
      case op_extcodehash:
      case op_selfdestruct:
        accessed[to_address(*top)];
        break;
      case op_call:
      case op_callcode:
      case op_delegatecall:
      case op_staticcall:
        accessed[to_address(top[-1])];
        break;
      default:
        break;
    }
  }

  std::map<Address, std::set<uint256>> accessed;
};

}  // namespace asterism::ledgers
