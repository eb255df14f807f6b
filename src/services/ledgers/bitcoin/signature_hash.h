// What signatures sign: digests of the spending transaction.
#pragma once

#include <optional>
#include <vector>

#include "services/ledgers/bitcoin/transaction.h"

namespace asterism::bitcoin {

// The hash type says what of the transaction a signature covers: one of three about outputs, and a bit about inputs.
inline constexpr uint8_t sign_default = 0;  // Taproot's short form of sign_all
inline constexpr uint8_t sign_all = 1;
inline constexpr uint8_t sign_none = 2;
inline constexpr uint8_t sign_single = 3;             // the output with the input's index
inline constexpr uint8_t sign_anyone_can_pay = 0x80;  // the signer's input only

/// A transaction with the outputs that it spends, and the hashes that its inputs' signatures share. It changes nothing,
/// so threads may check inputs side by side.
class Spending {
 public:
  /// The transaction must outlive this; `spent` has an output for each of its inputs, in their order.
  Spending(const Transaction& transaction, std::vector<Output> spent);

  const Transaction& transaction() const { return transaction_; }
  const Output& spent(size_t input) const { return spent_[input]; }

  // SHA-256 of a field of all inputs or outputs.
  struct Hashes {
    Hash out_points, values, scripts, sequences, outputs;
  };
  const Hashes& hashes() const { return hashes_; }

 private:
  const Transaction& transaction_;
  std::vector<Output> spent_;
  Hashes hashes_;
};

/// Before SegWit. `script` is the running one since its last code separator, without the signature itself.
Hash legacy_signature_hash(const Transaction& transaction, size_t input, BytesView script, uint32_t hash_type);

/// BIP 143. `script` is the running one since its last code separator.
Hash witness_signature_hash(const Spending& spending, size_t input, BytesView script, uint8_t hash_type);

/// What else a signature of Taproot covers.
struct TaprootContext {
  std::optional<Hash> annex;             // SHA-256 of the annex with its size
  std::optional<Hash> leaf;              // of the running script; none where the output's key signs
  uint32_t code_separator = 0xffffffff;  // which instruction was the last OP_CODESEPARATOR
};

/// BIP 341 and 342. Nothing for an unknown hash type, and for an output that does not exist.
std::optional<Hash> taproot_signature_hash(const Spending& spending, size_t input, uint8_t hash_type,
                                           const TaprootContext& context);

}  // namespace asterism::bitcoin
