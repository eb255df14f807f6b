// Opcodes that work on memory: they read, write, copy, hash and log it, and return from it.
#include <algorithm>

#include "services/ledgers/evm/instruction.h"
#include "services/ledgers/evm/keccak.h"

namespace asterism::ledgers {
namespace {

int64_t memory_gas(uint64_t bytes) {
  const auto words = static_cast<int64_t>((bytes + 31) / 32);
  return 3 * words + words * words / 512;
}

/// Copies from a source that goes on with zeros to memory, for the three operands on top of the stack.
Outcome copy(Frame& frame, const uint256* top, int64_t& gas, BytesView source) {
  const uint256 &to = top[0], &from = top[-1], &size = top[-2];
  if (!reach(frame, to, size, gas)) return Outcome::out_of_gas;
  gas -= word_gas(size.limbs[0], 3);
  if (gas < 0) return Outcome::out_of_gas;
  if (!size) return Outcome::running;
  const uint64_t begin = std::min<uint64_t>(from.saturated(), source.size());
  const uint64_t copied = std::min<uint64_t>(size.limbs[0], source.size() - begin);
  uint8_t* target = frame.memory.at(to.limbs[0]);
  if (copied > 0) std::memcpy(target, source.data() + begin, copied);
  std::memset(target + copied, 0, size.limbs[0] - copied);
  return Outcome::running;
}

Outcome copy_return_data(Frame& frame, uint256* top, int64_t& gas) {
  const uint64_t from = top[-1].saturated(), size = top[-2].saturated(), available = frame.return_data.size();
  if (from > available || size > available - from) return Outcome::return_data_out_of_bounds;
  return copy(frame, top, gas, frame.return_data);
}

Outcome copy_other_code(Frame& frame, uint256* top, int64_t& gas) {
  AccountEntry& other = frame.state.entry(to_address(top[0]));
  gas -= access_gas(frame, other);
  if (gas < 0) return Outcome::out_of_gas;
  const std::shared_ptr<const Code> code = frame.state.code(other);
  return copy(frame, top - 1, gas, code->bytes());
}

/// EIP-5656.
Outcome copy_memory(Frame& frame, uint256* top, int64_t& gas) {
  const uint256 &to = top[0], &from = top[-1], &size = top[-2];
  if (!reach(frame, std::max(to, from), size, gas)) return Outcome::out_of_gas;
  gas -= word_gas(size.limbs[0], 3);
  if (gas < 0) return Outcome::out_of_gas;
  if (size) std::memmove(frame.memory.at(to.limbs[0]), frame.memory.at(from.limbs[0]), size.limbs[0]);
  return Outcome::running;
}

Outcome hash_memory(Frame& frame, uint256* top, int64_t& gas) {
  const uint256 &offset = top[0], &size = top[-1];
  if (!reach(frame, offset, size, gas)) return Outcome::out_of_gas;
  gas -= word_gas(size.limbs[0], 6);
  if (gas < 0) return Outcome::out_of_gas;
  top[-1] = to_uint256(keccak256(frame.memory.view(offset.limbs[0], size.limbs[0])));
  return Outcome::running;
}

template <int topics>
Outcome log(Frame& frame, uint256* top, int64_t& gas) {
  if (frame.message.is_static) return Outcome::static_violation;
  const uint256 &offset = top[0], &size = top[-1];
  if (!reach(frame, offset, size, gas)) return Outcome::out_of_gas;
  gas -= 8 * static_cast<int64_t>(size.limbs[0]);
  if (gas < 0) return Outcome::out_of_gas;
  LogEntry entry{.address = frame.self.address, .topics = {}, .data{frame.memory.view(offset.limbs[0], size.limbs[0])}};
  for (int i = 0; i < topics; ++i) entry.topics.push_back(to_hash(top[-2 - i]));
  frame.state.add_log(std::move(entry));
  return Outcome::running;
}

template <Outcome outcome>
Outcome finish(Frame& frame, uint256* top, int64_t& gas) {
  if (!reach(frame, top[0], top[-1], gas)) return Outcome::out_of_gas;
  frame.output = frame.memory.view(top[0].limbs[0], top[-1].limbs[0]);
  return outcome;
}

void add_copies(InstructionTable& table) {
  set<op_calldatacopy>(table,
                       [](Frame& frame, uint256* top, int64_t& gas) { return copy(frame, top, gas, frame.input); });
  set<op_codecopy>(table,
                   [](Frame& frame, uint256* top, int64_t& gas) { return copy(frame, top, gas, frame.code.bytes()); });
  set<op_extcodecopy, copy_other_code>(table);
  set<op_returndatacopy, copy_return_data>(table);
  set<op_mcopy, copy_memory>(table);
}

}  // namespace

bool reach_slowly(Frame& frame, const uint256& offset, const uint256& size, int64_t& gas) {
  if (!size) return true;
  if (offset.saturated() >= memory_bytes_max || size.saturated() >= memory_bytes_max) return false;
  const uint64_t end = offset.limbs[0] + size.limbs[0], before = frame.memory.size();
  if (end <= before) return true;
  gas -= memory_gas(end) - memory_gas(before);
  if (gas < 0) return false;
  frame.memory.grow((end + 31) / 32 * 32);
  return true;
}

void add_memory(InstructionTable& table) {
  set<op_mload>(table, [](Frame& frame, uint256* top, int64_t& gas) {
    if (!reach(frame, top[0], 32, gas)) return Outcome::out_of_gas;
    top[0] = load_uint256(frame.memory.at(top[0].limbs[0]));
    return Outcome::running;
  });
  set<op_mstore>(table, [](Frame& frame, uint256* top, int64_t& gas) {
    if (!reach(frame, top[0], 32, gas)) return Outcome::out_of_gas;
    store_uint256(frame.memory.at(top[0].limbs[0]), top[-1]);
    return Outcome::running;
  });
  set<op_mstore8>(table, [](Frame& frame, uint256* top, int64_t& gas) {
    if (!reach(frame, top[0], 1, gas)) return Outcome::out_of_gas;
    *frame.memory.at(top[0].limbs[0]) = static_cast<uint8_t>(top[-1].limbs[0]);
    return Outcome::running;
  });
  set<op_msize>(table, [](Frame& frame, uint256* top, int64_t&) {
    top[1] = frame.memory.size();
    return Outcome::running;
  });
  set<op_keccak256, hash_memory>(table);
  add_copies(table);
  set<op_log0, log<0>>(table);
  set<op_log0 + 1, log<1>>(table);
  set<op_log0 + 2, log<2>>(table);
  set<op_log0 + 3, log<3>>(table);
  set<op_log4, log<4>>(table);
  set<op_return, finish<Outcome::success>>(table);
  set<op_revert, finish<Outcome::revert>>(table);
}

}  // namespace asterism::ledgers
