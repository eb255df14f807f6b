// The way through the code, and what moves items of the stack.
#include <utility>

#include "services/ledgers/evm/instruction.h"

namespace asterism::ledgers {
namespace {

ASTERISM_HANDLER void stop(Frame& frame, const uint8_t*, uint256*, int64_t gas, const Instruction*) {
  halt(frame, Outcome::success, gas);
}

ASTERISM_HANDLER void invalid(Frame& frame, const uint8_t*, uint256*, int64_t, const Instruction*) {
  halt(frame, Outcome::invalid_opcode, 0);
}

ASTERISM_HANDLER void undefined(Frame& frame, const uint8_t*, uint256*, int64_t, const Instruction*) {
  halt(frame, Outcome::undefined_opcode, 0);
}

ASTERISM_HANDLER void jump(Frame& frame, const uint8_t*, uint256* top, int64_t gas, const Instruction* table) {
  if (!check_stack<op_jump>(frame, top)) return;
  const uint64_t destination = top[0].saturated();
  if (!frame.code.is_jump_destination(destination)) [[unlikely]]
    return halt(frame, Outcome::invalid_jump, 0);
  [[clang::musttail]] return next(frame, frame.code.begin() + destination, top - 1, gas, table);
}

ASTERISM_HANDLER void jump_if(Frame& frame, const uint8_t* pc, uint256* top, int64_t gas, const Instruction* table) {
  if (!check_stack<op_jumpi>(frame, top)) return;
  if (!top[-1]) [[clang::musttail]]
    return next(frame, pc + 1, top - 2, gas, table);
  const uint64_t destination = top[0].saturated();
  if (!frame.code.is_jump_destination(destination)) [[unlikely]]
    return halt(frame, Outcome::invalid_jump, 0);
  [[clang::musttail]] return next(frame, frame.code.begin() + destination, top - 2, gas, table);
}

/// Every loop comes by here.
Outcome pass_destination(Frame& frame, uint256*, int64_t& gas) {
  constexpr int64_t reported_every_gas = 16'000;
  if (frame.reported_gas - gas > reported_every_gas) [[unlikely]]
    report_gas(frame, gas);
  return Outcome::running;
}

ASTERISM_HANDLER void program_counter(Frame& frame, const uint8_t* pc, uint256* top, int64_t gas,
                                      const Instruction* table) {
  if (!check_stack<op_pc>(frame, top)) return;
  top[1] = static_cast<uint64_t>(pc - frame.code.begin());
  [[clang::musttail]] return next(frame, pc + 1, top + 1, gas, table);
}

template <size_t size>
ASTERISM_HANDLER void push(Frame& frame, const uint8_t* pc, uint256* top, int64_t gas, const Instruction* table) {
  if (!check_stack<op_push1 + size - 1>(frame, top)) return;
  // Whole limbs are read, whatever follows the operand: code is padded.
  const auto* operand = reinterpret_cast<const char*>(pc) + 1;
  constexpr size_t first_bytes = size % 8, limbs = size / 8;
  uint256 value;
  if constexpr (first_bytes != 0) value.limbs[limbs] = load_big_endian<uint64_t>(operand) >> (64 - 8 * first_bytes);
  for (size_t i = 0; i < limbs; ++i) {
    value.limbs[limbs - 1 - i] = load_big_endian<uint64_t>(operand + first_bytes + 8 * i);
  }
  top[1] = value;
  [[clang::musttail]] return next(frame, pc + 1 + size, top + 1, gas, table);
}

template <size_t... i>
void add_pushes(InstructionTable& table, std::index_sequence<i...>) {
  ((table[op_push1 + i].handler = push<i + 1>), ...);
}

template <size_t... i>
void add_dups_and_swaps(InstructionTable& table, std::index_sequence<i...>) {
  (set<op_dup1 + i>(table, [](uint256* top) { top[1] = top[-static_cast<int>(i)]; }), ...);
  (set<op_swap1 + i>(table, [](uint256* top) { std::swap(top[0], top[-static_cast<int>(i) - 1]); }), ...);
}

}  // namespace

void add_control(InstructionTable& table) {
  for (Instruction& instruction : table) instruction.handler = undefined;
  table[op_stop].handler = stop;
  table[op_invalid].handler = invalid;
  table[op_jump].handler = jump;
  table[op_jumpi].handler = jump_if;
  table[op_pc].handler = program_counter;
  set<op_jumpdest, pass_destination>(table);
  set<op_pop>(table, [](uint256*) {});
  set<op_push0>(table, [](uint256* top) { top[1] = {}; });
  add_pushes(table, std::make_index_sequence<32>{});
  add_dups_and_swaps(table, std::make_index_sequence<16>{});
}

}  // namespace asterism::ledgers
