// Opcodes by which contracts call, create and destroy.
#include <algorithm>

#include "services/ledgers/evm/instruction.h"
#include "services/ledgers/evm/machine.h"

namespace asterism::ledgers {
namespace {

constexpr int64_t value_gas = 9000, stipend = 2300, new_account_gas = 25000, cold_account_gas = 2600;

/// Gas for a call: EIP-150 leaves the caller a 64th. False where it does not have what is asked for.
bool share_gas(Revision revision, const uint256& asked, int64_t& gas, int64_t& share) {
  if (revision >= Revision::tangerine_whistle) {
    const int64_t most = gas - gas / 64;
    share = asked < static_cast<uint64_t>(most) ? static_cast<int64_t>(asked.limbs[0]) : most;
  } else {
    if (asked > static_cast<uint64_t>(gas)) return false;
    share = static_cast<int64_t>(asked.limbs[0]);
  }
  gas -= share;
  return true;
}

bool costs_new_account(const Frame& frame, const AccountEntry& account, bool has_value) {
  if (frame.revision < Revision::spurious_dragon) return !account.exists;
  return has_value && (!account.exists || account.account.is_empty());  // EIP-161
}

/// EIP-7702: the code of an account that delegates is another one's, whose access is paid for.
int64_t delegation_gas(Frame& frame, AccountEntry& called) {
  if (frame.revision < Revision::prague) return 0;
  const std::shared_ptr<const Code> code = frame.state.code(called);
  if (!code->delegate()) return 0;
  return 100 + access_gas(frame, frame.state.entry(*code->delegate()));
}

template <CallKind kind>
Outcome call_account(Frame& frame, uint256* top, int64_t& gas) {
  constexpr bool with_value = kind == CallKind::call || kind == CallKind::callcode;
  uint256* const ranges = top - (with_value ? 3 : 2);  // offset and size of the input, then of the output
  const uint256 value = with_value ? top[-2] : uint256{};
  if (kind == CallKind::call && value && frame.message.is_static) return Outcome::static_violation;
  if (!reach(frame, ranges[0], ranges[-1], gas) || !reach(frame, ranges[-2], ranges[-3], gas)) {
    return Outcome::out_of_gas;
  }
  AccountEntry& called = frame.state.entry(to_address(top[-1]));
  gas -= access_gas(frame, called) + (value ? value_gas : 0);
  if (kind == CallKind::call && costs_new_account(frame, called, static_cast<bool>(value))) gas -= new_account_gas;
  if (gas < 0) return Outcome::out_of_gas;
  gas -= delegation_gas(frame, called);
  Message message{.kind = kind,
                  .is_static = frame.message.is_static || kind == CallKind::staticcall,
                  .depth = frame.message.depth + 1,
                  .sender = frame.self.address,
                  .recipient = frame.self.address,
                  .code_address = called.address,
                  .value = value,
                  .input = frame.memory.view(ranges[0].limbs[0], ranges[-1].limbs[0])};
  if (gas < 0 || !share_gas(frame.revision, top[0], gas, message.gas)) return Outcome::out_of_gas;
  if (value) message.gas += stipend;
  if (kind == CallKind::call || kind == CallKind::staticcall) message.recipient = called.address;
  if (kind == CallKind::delegatecall) {
    message.sender = frame.message.sender;
    message.value = frame.message.value;
  }
  const CallResult result = frame.machine.call(message);
  gas += result.gas_left;
  frame.return_data = result.output;
  const uint64_t copied = std::min<uint64_t>(ranges[-3].saturated(), result.output.size());
  if (copied > 0) std::memcpy(frame.memory.at(ranges[-2].limbs[0]), result.output.data(), copied);
  ranges[-3] = result.outcome == Outcome::success;
  return Outcome::running;
}

template <CallKind kind>
Outcome create(Frame& frame, uint256* top, int64_t& gas) {
  if (frame.message.is_static) return Outcome::static_violation;
  const uint256 &value = top[0], &offset = top[-1], &size = top[-2];
  const bool limited = frame.revision >= Revision::shanghai;  // EIP-3860
  if (limited && size > frame.machine.block().init_code_bytes_max()) return Outcome::out_of_gas;
  if (!reach(frame, offset, size, gas)) return Outcome::out_of_gas;
  gas -= word_gas(size.limbs[0], (limited ? 2 : 0) + (kind == CallKind::create2 ? 6 : 0));
  if (gas < 0) return Outcome::out_of_gas;
  const BytesView init_code = frame.memory.view(offset.limbs[0], size.limbs[0]);
  Message message{.kind = kind,
                  .depth = frame.message.depth + 1,
                  .gas = gas - (frame.revision >= Revision::tangerine_whistle ? gas / 64 : 0),
                  .sender = frame.self.address,
                  .recipient = kind == CallKind::create2
                                   ? contract_address(frame.self.address, top[-3], init_code)
                                   : contract_address(frame.self.address, frame.self.account.nonce),
                  .value = value,
                  .input = init_code};
  gas -= message.gas;
  const CallResult result = frame.machine.create(message);
  gas += result.gas_left;
  const bool made = result.outcome == Outcome::success;
  frame.return_data = made ? BytesView() : result.output;
  top[kind == CallKind::create2 ? -3 : -2] = made ? to_uint256(message.recipient) : uint256{};
  return Outcome::running;
}

Outcome destroy(Frame& frame, uint256* top, int64_t& gas) {
  if (frame.message.is_static) return Outcome::static_violation;
  AccountEntry& heir = frame.state.entry(to_address(top[0]));
  const uint256 balance = frame.self.account.balance;
  if (frame.revision >= Revision::berlin && !frame.state.warm_up(heir)) gas -= cold_account_gas;
  if (frame.revision >= Revision::tangerine_whistle && costs_new_account(frame, heir, static_cast<bool>(balance))) {
    gas -= new_account_gas;
  }
  if (gas < 0) return Outcome::out_of_gas;
  const bool goes = frame.revision < Revision::cancun || frame.self.created;  // EIP-6780
  if (goes && !frame.self.destroyed && frame.revision < Revision::london) frame.state.add_refund(24000);
  const bool to_itself = &heir == &frame.self;  // the balance is burnt if the account is destroyed
  if (goes || !to_itself) frame.state.subtract_balance(frame.self, balance);
  frame.state.add_balance(heir, to_itself ? uint256{} : balance);
  if (goes) frame.state.destroy(frame.self);
  return Outcome::success;
}

}  // namespace

void add_calls(InstructionTable& table) {
  set<op_call, call_account<CallKind::call>>(table);
  set<op_callcode, call_account<CallKind::callcode>>(table);
  set<op_delegatecall, call_account<CallKind::delegatecall>>(table);
  set<op_staticcall, call_account<CallKind::staticcall>>(table);
  set<op_create, create<CallKind::create>>(table);
  set<op_create2, create<CallKind::create2>>(table);
  set<op_selfdestruct, destroy>(table);
}

}  // namespace asterism::ledgers
