// Opcodes that tell a contract about its call, its transaction, the block, and other accounts.
#include "services/ledgers/evm/instruction.h"
#include "services/ledgers/evm/machine.h"

namespace asterism::ledgers {
namespace {

/// An opcode without operands whose value comes from the frame.
template <uint8_t opcode, class Value>
void push_value(InstructionTable& table, Value) {
  set<opcode>(table, [](Frame& frame, uint256* top, int64_t&) {
    top[1] = Value{}(frame);
    return Outcome::running;
  });
}

/// An opcode that tells something of the account whose address is on the stack.
template <uint8_t opcode, class Value>
void tell_of_account(InstructionTable& table, Value) {
  set<opcode>(table, [](Frame& frame, uint256* top, int64_t& gas) {
    AccountEntry& account = frame.state.entry(to_address(top[0]));
    gas -= access_gas(frame, account);
    if (gas < 0) return Outcome::out_of_gas;
    top[0] = Value{}(frame.state, account);
    return Outcome::running;
  });
}

Outcome load_input(Frame& frame, uint256* top, int64_t&) {
  const uint64_t offset = top[0].saturated(), size = frame.input.size();
  if (offset < size && size - offset >= 32) {
    top[0] = load_uint256(frame.input.data() + offset);
    return Outcome::running;
  }
  char padded[32] = {};
  if (offset < size) std::memcpy(padded, frame.input.data() + offset, size - offset);
  top[0] = load_uint256(padded);
  return Outcome::running;
}

Outcome block_hash(Frame& frame, uint256* top, int64_t&) {
  const BlockContext& block = frame.machine.block();
  const uint64_t number = top[0].saturated();
  const bool known = number < block.number && block.number - number <= 256;
  top[0] = known ? to_uint256(block.block_hash(number)) : uint256{};
  return Outcome::running;
}

Outcome blob_hash(Frame& frame, uint256* top, int64_t&) {
  const std::vector<Hash>& hashes = frame.machine.transaction().blob_hashes;
  const uint64_t index = top[0].saturated();
  top[0] = index < hashes.size() ? to_uint256(hashes[index]) : uint256{};
  return Outcome::running;
}

void add_block(InstructionTable& table) {
  push_value<op_coinbase>(table, [](Frame& frame) { return to_uint256(frame.machine.block().coinbase); });
  push_value<op_timestamp>(table, [](Frame& frame) { return frame.machine.block().timestamp; });
  push_value<op_number>(table, [](Frame& frame) { return frame.machine.block().number; });
  push_value<op_prevrandao>(table, [](Frame& frame) { return frame.machine.block().prev_randao; });
  push_value<op_gaslimit>(table, [](Frame& frame) { return frame.machine.block().gas_limit; });
  push_value<op_chainid>(table, [](Frame& frame) { return frame.machine.block().chain_id; });
  push_value<op_basefee>(table, [](Frame& frame) { return frame.machine.block().base_fee; });
  push_value<op_blobbasefee>(table, [](Frame& frame) { return frame.machine.block().blob_base_fee; });
  set<op_blockhash, block_hash>(table);
}

}  // namespace

int64_t access_gas(Frame& frame, AccountEntry& entry) {
  return frame.revision >= Revision::berlin && !frame.state.warm_up(entry) ? 2500 : 0;
}

void add_environment(InstructionTable& table) {
  push_value<op_address>(table, [](Frame& frame) { return to_uint256(frame.self.address); });
  push_value<op_origin>(table, [](Frame& frame) { return to_uint256(frame.machine.transaction().origin); });
  push_value<op_caller>(table, [](Frame& frame) { return to_uint256(frame.message.sender); });
  push_value<op_callvalue>(table, [](Frame& frame) { return frame.message.value; });
  push_value<op_calldatasize>(table, [](Frame& frame) { return frame.input.size(); });
  push_value<op_codesize>(table, [](Frame& frame) { return frame.code.size(); });
  push_value<op_gasprice>(table, [](Frame& frame) { return frame.machine.transaction().gas_price; });
  push_value<op_returndatasize>(table, [](Frame& frame) { return frame.return_data.size(); });
  push_value<op_selfbalance>(table, [](Frame& frame) { return frame.self.account.balance; });
  tell_of_account<op_balance>(table, [](JournaledState&, AccountEntry& account) { return account.account.balance; });
  tell_of_account<op_extcodesize>(
      table, [](JournaledState& state, AccountEntry& account) { return state.code(account)->size(); });
  tell_of_account<op_extcodehash>(table, [](JournaledState&, AccountEntry& account) {
    const bool dead = !account.exists || account.account.is_empty();
    return dead ? uint256{} : to_uint256(account.account.code_hash);
  });
  set<op_calldataload, load_input>(table);
  set<op_blobhash, blob_hash>(table);
  set<op_gas>(table, [](Frame&, uint256* top, int64_t& gas) {
    top[1] = static_cast<uint64_t>(gas);
    return Outcome::running;
  });
  add_block(table);
}

}  // namespace asterism::ledgers
