// The outputs that may be spent: the state of Bitcoin's chain.
#pragma once

#include <map>
#include <optional>

#include "services/ledgers/bitcoin/transaction.h"

namespace asterism::bitcoin {

struct UnspentOutput {
  Output output;
  uint32_t height = 0;  // of its block
  bool is_coinbase = false;

  bool operator==(const UnspentOutput&) const = default;
};

class UnspentOutputs {
 public:
  virtual ~UnspentOutputs() = default;

  virtual std::optional<UnspentOutput> find(const OutPoint& out_point) const = 0;
  /// There is none at this place.
  virtual void add(const OutPoint& out_point, UnspentOutput output) = 0;
  /// Without effect where there is none.
  virtual void remove(const OutPoint& out_point) = 0;
};

class UnspentOutputsInMemory final : public UnspentOutputs {
 public:
  std::optional<UnspentOutput> find(const OutPoint& out_point) const override {
    const auto found = outputs_.find(out_point);
    return found == outputs_.end() ? std::nullopt : std::optional(found->second);
  }
  void add(const OutPoint& out_point, UnspentOutput output) override {
    outputs_.insert_or_assign(out_point, std::move(output));
  }
  void remove(const OutPoint& out_point) override { outputs_.erase(out_point); }

  const std::map<OutPoint, UnspentOutput>& all() const { return outputs_; }

 private:
  std::map<OutPoint, UnspentOutput> outputs_;
};

}  // namespace asterism::bitcoin
