#include "services/ledgers/evm/message.h"

namespace asterism::ledgers {

const char* to_string(Outcome outcome) {
  switch (outcome) {
    case Outcome::success:
      return "success";
    case Outcome::revert:
      return "execution reverted";
    case Outcome::out_of_gas:
      return "out of gas";
    case Outcome::undefined_opcode:
      return "undefined opcode";
    case Outcome::invalid_opcode:
      return "invalid opcode: INVALID";
    case Outcome::stack_underflow:
      return "stack underflow";
    case Outcome::stack_overflow:
      return "stack overflow";
    case Outcome::invalid_jump:
      return "invalid jump destination";
    case Outcome::static_violation:
      return "write protection";
    case Outcome::return_data_out_of_bounds:
      return "return data out of bounds";
    case Outcome::address_collision:
      return "contract address collision";
    case Outcome::code_too_large:
      return "max code size exceeded";
    case Outcome::invalid_code:
      return "invalid code: must not begin with 0xef";
    case Outcome::precompile_failure:
      return "precompiled contract failed";
    case Outcome::call_too_deep:
      return "max call depth exceeded";
    case Outcome::insufficient_balance:
      return "insufficient balance for transfer";
    case Outcome::nonce_exhausted:
      return "nonce uint64 overflow";
    case Outcome::running:
      return "running";
  }
  return "unknown";
}

}  // namespace asterism::ledgers
