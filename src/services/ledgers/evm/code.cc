#include "services/ledgers/evm/code.h"

#include "services/ledgers/evm/opcode.h"

namespace asterism::ledgers {

static constexpr size_t longest_push = 33;

Code::Code(BytesView bytes) : size_(bytes.size()), padded_(size_ + longest_push), destinations_(size_ / 64 + 1) {
  std::copy(bytes.begin(), bytes.end(), padded_.begin());
  for (size_t at = 0; at < size_; ++at) {
    const uint8_t opcode = padded_[at];
    if (opcode == op_jumpdest) destinations_[at / 64] |= uint64_t{1} << (at % 64);
    if (opcode >= op_push1 && opcode <= op_push32) at += opcode - op_push1 + 1;
  }
  if (size_ == delegation_prefix.size() + 20 && bytes.starts_with(delegation_prefix)) {
    delegate_ = from_bytes<Address>(bytes.substr(delegation_prefix.size()));
  }
}

}  // namespace asterism::ledgers
