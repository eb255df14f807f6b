// The calls of a transaction one after the other, each with its place in the tree, as Parity's trace_ methods have
// them.
#pragma once

#include "services/ledgers/ethereum/rpc_call.h"
#include "services/ledgers/evm/tracer.h"

namespace asterism::ledgers {

class FlatTracer final : public Tracer {
 public:
  struct Options {
    bool parity_errors = true;  // in the place of geth's words
    bool precompiles = true;    // calls of precompiled contracts are listed
    size_t bytes_max = 0;       // of all traces together, as JSON
  };
  explicit FlatTracer(const Options& options) : options_(options) {}

  void instruction(const Frame& frame, uint64_t pc, const uint256* top, int64_t gas, int64_t cost) override;
  void call_begins(const Message& message) override;
  void call_ends(const Message& message, const CallResult& result) override;

  /// Since it was last asked; they lack what names their transaction. Nothing where they are too many.
  std::optional<json::array> take() { return full_ ? std::nullopt : std::optional(std::exchange(traces_, {})); }

 private:
  struct Open {
    size_t trace;         // its index
    size_t children = 0;  // of the call, so far
  };
  /// Below the call that is open, if one is.
  void add(const char* type, json::object action);
  bool leaves_out(const Message& message) const;

  const Options options_;
  size_t bytes_ = 0;
  bool full_ = false;
  json::array traces_;
  std::vector<Open> open_;
};

}  // namespace asterism::ledgers
