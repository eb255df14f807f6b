// How the machine goes from one instruction to the next. Each opcode has a handler, which ends by jumping to that of
// the next opcode: values that change with every instruction stay in registers, and no loop comes between.
#pragma once

#include <type_traits>

#include "services/ledgers/evm/frame.h"
#include "services/ledgers/evm/opcode.h"

// All arguments in registers that called functions leave alone. The compiler cannot combine that with sanitizers.
#if defined(__x86_64__) && __has_attribute(preserve_none) && !__has_feature(address_sanitizer)
#define ASTERISM_HANDLER __attribute__((preserve_none))
#else
#define ASTERISM_HANDLER
#endif

namespace asterism::ledgers {

struct Instruction;

/// `pc`: the instruction itself. `top`: the uppermost item of the stack. `gas`: what is left after the static price.
using Handler = void(ASTERISM_HANDLER*)(Frame& frame, const uint8_t* pc, uint256* top, int64_t gas,
                                        const Instruction* table);

struct Instruction {
  Handler handler;
  int64_t gas;
};
using InstructionTable = std::array<Instruction, 256>;

/// Ends the frame. Any failure but REVERT consumes its gas.
inline void halt(Frame& frame, Outcome outcome, int64_t gas) {
  frame.outcome = outcome;
  frame.gas_left = outcome == Outcome::success || outcome == Outcome::revert ? gas : 0;
}

[[gnu::always_inline]] inline ASTERISM_HANDLER void next(Frame& frame, const uint8_t* pc, uint256* top, int64_t gas,
                                                         const Instruction* table) {
  const Instruction& instruction = table[*pc];
  gas -= instruction.gas;
  if (gas < 0) [[unlikely]]
    return halt(frame, Outcome::out_of_gas, gas);
  [[clang::musttail]] return instruction.handler(frame, pc, top, gas, table);
}

/// False, and the frame has halted, where the stack lacks operands or room.
template <uint8_t opcode>
[[gnu::always_inline]] inline bool check_stack(Frame& frame, const uint256* top) {
  constexpr OpcodeInfo info = opcodes[opcode];
  if constexpr (info.inputs > 0) {
    if (top - frame.empty < info.inputs) [[unlikely]] {
      halt(frame, Outcome::stack_underflow, 0);
      return false;
    }
  }
  if constexpr (info.outputs > info.inputs) {
    if (top == frame.full) [[unlikely]] {
      halt(frame, Outcome::stack_overflow, 0);
      return false;
    }
  }
  return true;
}

/// An opcode that does not change the flow. Its body finds its operands at top[0], top[-1] and so on and leaves its
/// result in the place of the last of them. It is called with (top), or with (frame, top, gas) and then says whether
/// the frame is still running.
template <uint8_t opcode, class Body>
ASTERISM_HANDLER void run_instruction(Frame& frame, const uint8_t* pc, uint256* top, int64_t gas,
                                      const Instruction* table) {
  if (!check_stack<opcode>(frame, top)) return;
  if constexpr (std::is_invocable_v<Body, uint256*>) {
    Body{}(top);
  } else {
    const Outcome outcome = Body{}(frame, top, gas);
    if (outcome != Outcome::running) [[unlikely]]
      return halt(frame, outcome, gas);
  }
  constexpr int growth = opcodes[opcode].outputs - opcodes[opcode].inputs;
  [[clang::musttail]] return next(frame, pc + 1, top + growth, gas, table);
}

template <uint8_t opcode, class Body>
void set(InstructionTable& table, Body) {
  table[opcode].handler = run_instruction<opcode, Body>;
}
template <uint8_t opcode, Outcome (*body)(Frame&, uint256*, int64_t&)>
void set(InstructionTable& table) {
  set<opcode>(table, [](Frame& frame, uint256* top, int64_t& gas) { return body(frame, top, gas); });
}

// The opcodes by what they do; each function adds the handlers of one group.
void add_arithmetic(InstructionTable& table);
void add_control(InstructionTable& table);
void add_environment(InstructionTable& table);
void add_memory(InstructionTable& table);
void add_storage(InstructionTable& table);
void add_calls(InstructionTable& table);

/// The handlers and prices of a revision. With `traced`, each tells the machine's tracer first.
const InstructionTable& instruction_table(Revision revision, bool traced);

/// Makes sure that memory reaches from `offset` over `size` bytes, and charges for what it grows by. False: the gas
/// does not suffice.
bool reach_slowly(Frame& frame, const uint256& offset, const uint256& size, int64_t& gas);
[[gnu::always_inline]] inline bool reach(Frame& frame, const uint256& offset, const uint256& size, int64_t& gas) {
  if (offset.fits_64_bits() && size.fits_64_bits() && offset.limbs[0] < memory_bytes_max &&
      size.limbs[0] < memory_bytes_max && offset.limbs[0] + size.limbs[0] <= frame.memory.size()) [[likely]] {
    return true;
  }
  return reach_slowly(frame, offset, size, gas);
}

/// What is charged for every 32 bytes begun.
inline int64_t word_gas(uint64_t bytes, int64_t gas) { return static_cast<int64_t>((bytes + 31) / 32) * gas; }

/// EIP-2929: what the first access to an account costs beyond the price of a warm one. Marks it as accessed.
int64_t access_gas(Frame& frame, AccountEntry& entry);

}  // namespace asterism::ledgers
