// Opcodes that only compute.
#include "services/ledgers/evm/instruction.h"

namespace asterism::ledgers {
namespace {

bool signed_less(const uint256& a, const uint256& b) {
  return a.is_negative() == b.is_negative() ? less(a, b) : a.is_negative();
}

uint256 sign_extend(const uint256& index, const uint256& value) {
  if (index.saturated() >= 31) return value;
  const uint64_t unused = 8 * (31 - index.limbs[0]);
  const uint256 high = value << unused;
  const uint256 ones = high.is_negative() ? ~(~uint256{} >> unused) : uint256{};
  return (high >> unused) | ones;
}

uint256 arithmetic_right_shift(const uint256& value, uint64_t bits) {
  const uint256 shifted = value >> bits;
  return value.is_negative() ? shifted | ~(~uint256{} >> bits) : shifted;
}

Outcome exponentiate(Frame& frame, uint256* top, int64_t& gas) {
  const int exponent_bytes = (bit_width(top[-1]) + 7) / 8;
  gas -= exponent_bytes * (frame.revision >= Revision::spurious_dragon ? 50 : 10);  // EIP-160
  if (gas < 0) return Outcome::out_of_gas;
  top[-1] = power(top[0], top[-1]);
  return Outcome::running;
}

void add_comparisons(InstructionTable& table) {
  set<op_lt>(table, [](uint256* top) { top[-1] = less(top[0], top[-1]); });
  set<op_gt>(table, [](uint256* top) { top[-1] = less(top[-1], top[0]); });
  set<op_slt>(table, [](uint256* top) { top[-1] = signed_less(top[0], top[-1]); });
  set<op_sgt>(table, [](uint256* top) { top[-1] = signed_less(top[-1], top[0]); });
  set<op_eq>(table, [](uint256* top) { top[-1] = top[0] == top[-1]; });
  set<op_iszero>(table, [](uint256* top) { top[0] = !top[0]; });
}

void add_bits(InstructionTable& table) {
  set<op_and>(table, [](uint256* top) { top[-1] = top[0] & top[-1]; });
  set<op_or>(table, [](uint256* top) { top[-1] = top[0] | top[-1]; });
  set<op_xor>(table, [](uint256* top) { top[-1] = top[0] ^ top[-1]; });
  set<op_not>(table, [](uint256* top) { top[0] = ~top[0]; });
  set<op_byte>(table, [](uint256* top) {
    const uint64_t index = top[0].saturated();
    top[-1] = index < 32 ? (top[-1].limbs[3 - index / 8] >> (56 - index % 8 * 8)) & 0xff : 0;
  });
  set<op_shl>(table, [](uint256* top) { top[-1] = top[-1] << top[0].saturated(); });
  set<op_shr>(table, [](uint256* top) { top[-1] = top[-1] >> top[0].saturated(); });
  set<op_sar>(table, [](uint256* top) { top[-1] = arithmetic_right_shift(top[-1], top[0].saturated()); });
  set<op_clz>(table, [](uint256* top) { top[0] = static_cast<uint64_t>(count_leading_zeros(top[0])); });
}

}  // namespace

void add_arithmetic(InstructionTable& table) {
  set<op_add>(table, [](uint256* top) { top[-1] = top[0] + top[-1]; });
  set<op_mul>(table, [](uint256* top) { top[-1] = top[0] * top[-1]; });
  set<op_sub>(table, [](uint256* top) { top[-1] = top[0] - top[-1]; });
  set<op_div>(table, [](uint256* top) { top[-1] = top[0] / top[-1]; });
  set<op_sdiv>(table, [](uint256* top) { top[-1] = divide_signed(top[0], top[-1]).quotient; });
  set<op_mod>(table, [](uint256* top) { top[-1] = top[0] % top[-1]; });
  set<op_smod>(table, [](uint256* top) { top[-1] = divide_signed(top[0], top[-1]).remainder; });
  set<op_addmod>(table, [](uint256* top) { top[-2] = add_modulo(top[0], top[-1], top[-2]); });
  set<op_mulmod>(table, [](uint256* top) { top[-2] = multiply_modulo(top[0], top[-1], top[-2]); });
  set<op_exp, exponentiate>(table);
  set<op_signextend>(table, [](uint256* top) { top[-1] = sign_extend(top[0], top[-1]); });
  add_comparisons(table);
  add_bits(table);
}

}  // namespace asterism::ledgers
