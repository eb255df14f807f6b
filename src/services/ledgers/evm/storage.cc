// Opcodes of permanent and transient storage.
#include "services/ledgers/evm/instruction.h"

namespace asterism::ledgers {
namespace {

constexpr int64_t cold_slot_gas = 2100;  // EIP-2929
constexpr int64_t set_gas = 20000;       // zero becomes something

/// What SSTORE costs where the state before the transaction matters (EIP-1283, EIP-2200).
struct NetPrices {
  int64_t again;   // changes nothing, or what this transaction has changed already
  int64_t change;  // another value than when the transaction began
  int64_t clear_refund;
};

NetPrices net_prices(Revision revision) {
  if (revision >= Revision::london) return {100, 2900, 4800};   // EIP-3529
  if (revision >= Revision::berlin) return {100, 2900, 15000};  // EIP-2929
  if (revision >= Revision::istanbul) return {800, 5000, 15000};
  return {200, 5000, 15000};
}

/// The price; refunded gas goes to `refund`.
int64_t net_price(const NetPrices& prices, const Slot& slot, const uint256& value, int64_t& refund) {
  if (slot.value == value) return prices.again;
  if (slot.value == slot.original) {
    if (!slot.original) return set_gas;
    if (!value) refund += prices.clear_refund;
    return prices.change;
  }
  if (slot.original) {
    if (!slot.value) refund -= prices.clear_refund;
    if (!value) refund += prices.clear_refund;
  }
  if (slot.original == value) refund += (slot.original ? prices.change : set_gas) - prices.again;
  return prices.again;
}

int64_t plain_price(const Slot& slot, const uint256& value, int64_t& refund) {
  if (!slot.value && value) return set_gas;
  if (slot.value && !value) refund += 15000;
  return 5000;
}

Outcome load(Frame& frame, uint256* top, int64_t& gas) {
  Slot& slot = frame.state.slot(frame.self, top[0]);
  if (!slot.warm && frame.revision >= Revision::berlin) {
    frame.state.warm_up(slot);
    gas -= cold_slot_gas - 100;
    if (gas < 0) return Outcome::out_of_gas;
  }
  top[0] = slot.value;
  return Outcome::running;
}

Outcome store(Frame& frame, uint256* top, int64_t& gas) {
  if (frame.message.is_static) return Outcome::static_violation;
  const Revision revision = frame.revision;
  if (revision >= Revision::istanbul && gas <= 2300) return Outcome::out_of_gas;  // EIP-2200
  Slot& slot = frame.state.slot(frame.self, top[0]);
  if (revision >= Revision::berlin && !frame.state.warm_up(slot)) gas -= cold_slot_gas;
  int64_t refund = 0;
  const bool net = revision >= Revision::istanbul || revision == Revision::constantinople;
  gas -= net ? net_price(net_prices(revision), slot, top[-1], refund) : plain_price(slot, top[-1], refund);
  if (gas < 0) return Outcome::out_of_gas;
  frame.state.add_refund(refund);
  if (slot.value != top[-1]) frame.state.set_storage(slot, top[-1]);
  return Outcome::running;
}

Outcome store_transient(Frame& frame, uint256* top, int64_t&) {
  if (frame.message.is_static) return Outcome::static_violation;
  frame.state.set_transient(frame.self, top[0], top[-1]);
  return Outcome::running;
}

}  // namespace

void add_storage(InstructionTable& table) {
  set<op_sload, load>(table);
  set<op_sstore, store>(table);
  set<op_tstore, store_transient>(table);
  set<op_tload>(table, [](Frame& frame, uint256* top, int64_t&) {
    top[0] = frame.state.transient(frame.self, top[0]);
    return Outcome::running;
  });
}

}  // namespace asterism::ledgers
