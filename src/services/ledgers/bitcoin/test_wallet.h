// For tests of Bitcoin's chain: a clock that they set, and an owner of coins.
#pragma once

#include "services/ledgers/bitcoin/blockchain.h"
#include "services/ledgers/bitcoin/output_form.h"
#include "services/ledgers/bitcoin/signature.h"
#include "services/ledgers/bitcoin/signer.h"

namespace asterism::bitcoin {

struct TestClock final : Clock {
  int64_t time_s = 1'800'000'000;
  Instant now() const override { return {time_s * 1'000'000'000}; }
  WallTime wall_now() const override { return {time_s * 1'000'000}; }
};

struct Owner {
  Hash private_key;
  KeyRing keys;
  Bytes script;  // of the outputs that it owns

  explicit Owner(uint8_t number) {
    private_key.bytes.fill(number);
    keys.add(private_key);
    script = pay_to_witness(0, hash160(*compressed_public_key(private_key)).view());
  }

  /// Spends one of its outputs to others; the rest is the fee.
  Transaction spend(const OutPoint& place, const Output& spent, std::vector<Output> to,
                    uint32_t sequence = sequence_final) const {
    Transaction transaction{.inputs = {{.previous = place, .script = {}, .sequence = sequence, .witness = {}}},
                            .outputs = std::move(to)};
    const Spending spending(transaction, {spent});
    ASSERT(sign_input(transaction, spending, 0, keys) == ScriptError::ok);
    return transaction;
  }
  /// The coinbase of that height, which it owns.
  Transaction spend(const Blockchain& chain, uint64_t height, std::vector<Output> to,
                    uint32_t sequence = sequence_final) const {
    const auto block = chain.store().block(chain.tree().at(height)->id).value();
    const Transaction& coinbase = block->transactions[0];
    return spend({txid(coinbase), 0}, coinbase.outputs[0], std::move(to), sequence);
  }
};

inline void mine(Blockchain& chain, const Owner& owner, size_t count) {
  for (size_t i = 0; i < count; ++i) ASSERT(chain.add(chain.assemble(owner.script)).value());
}

}  // namespace asterism::bitcoin
