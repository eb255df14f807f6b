// Watches a transaction while it runs. Without a tracer the machine does not look for one: it has other handlers.
#pragma once

#include "services/ledgers/evm/frame.h"

namespace asterism::ledgers {

class Tracer {
 public:
  virtual ~Tracer() = default;
  /// Before an instruction: `gas` is what is left before it, `cost` what it costs before its operands are looked at.
  /// The stack is the items from frame.empty + 1 to top.
  virtual void instruction(const Frame& /*frame*/, uint64_t /*pc*/, const uint256* /*top*/, int64_t /*gas*/,
                           int64_t /*cost*/) {}
  /// Around every call and creation, those of precompiled contracts included. Calls to addresses without code are seen
  /// too, which is how console.log works.
  virtual void call_begins(const Message& /*message*/) {}
  virtual void call_ends(const Message& /*message*/, const CallResult& /*result*/) {}
};

}  // namespace asterism::ledgers
