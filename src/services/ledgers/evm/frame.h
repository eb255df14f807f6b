// What one running call has: its stack, its memory and its place in the world.
#pragma once

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "engine/base/work.h"
#include "services/ledgers/evm/journaled_state.h"
#include "services/ledgers/evm/message.h"
#include "services/ledgers/evm/revision.h"

namespace asterism::ledgers {

class Machine;

/// A contract's memory: bytes that are zero until written. The buffer is kept for the next call at the same depth.
class Memory {
 public:
  Memory() = default;
  ~Memory() { std::free(bytes_); }
  Memory(const Memory&) = delete;
  Memory& operator=(const Memory&) = delete;

  uint8_t* at(uint64_t offset) { return bytes_ + offset; }
  uint64_t size() const { return size_; }
  BytesView view(uint64_t offset, uint64_t size) const {
    return size == 0 ? BytesView{} : BytesView{reinterpret_cast<const char*>(bytes_) + offset, size};
  }
  void clear() { size_ = 0; }
  void grow(uint64_t size);

 private:
  uint8_t* bytes_ = nullptr;
  uint64_t size_ = 0;
  uint64_t capacity_ = 0;
};

inline constexpr size_t stack_items_max = 1024;
/// Beyond this size growing costs more gas than any block has.
inline constexpr uint64_t memory_bytes_max = uint64_t{1} << 32;

/// What calls at one depth use, one after the other.
struct Workspace {
  std::array<uint256, stack_items_max + 1> stack;
  Memory memory;
  Bytes precompile_output;
};

struct Frame {
  uint256* empty;  // where the stack's top is while it has no item; items follow
  uint256* full;   // where it is with as many as there may be
  Memory& memory;
  const Code& code;
  const Message& message;
  BytesView input;  // empty while a contract is made
  AccountEntry& self;
  JournaledState& state;
  Machine& machine;
  Revision revision;
  BytesView return_data{};             // of the last call that this one made
  int64_t reported_gas = message.gas;  // what was left at the last report_gas()

  // How it ended.
  Outcome outcome = Outcome::running;
  int64_t gas_left = 0;
  BytesView output{};
};

/// Counts gas as work, and so may give way. A call that fails takes all its gas without working, so much counts as a
/// millisecond at most.
inline void spend_gas(int64_t gas) {
  constexpr int64_t gas_per_work = 16, gas_most = gas_per_work * (1ms / work_unit);
  spend_work(static_cast<uint64_t>(std::clamp<int64_t>(gas, 0, gas_most) / gas_per_work));
}

inline void report_gas(Frame& frame, int64_t gas_left) {
  spend_gas(std::exchange(frame.reported_gas, gas_left) - gas_left);
}

}  // namespace asterism::ledgers
