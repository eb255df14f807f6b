// Partially signed transactions of version 0 (BIP 174, and BIP 371 for Taproot's key path).
#pragma once

#include <map>

#include "services/ledgers/bitcoin/descriptor.h"
#include "services/ledgers/bitcoin/signer.h"

namespace asterism::bitcoin {

// The first byte of a field's key.
namespace psbt_input {
inline constexpr char previous_transaction = 0, spent_output = 1, signature = 2, hash_type = 3, redeem_script = 4,
                      witness_script = 5, origin = 6, final_script = 7, final_witness = 8, taproot_signature = 0x13,
                      taproot_origin = 0x16, taproot_key = 0x17, taproot_root = 0x18;
}  // namespace psbt_input
namespace psbt_output {
inline constexpr char redeem_script = 0, witness_script = 1, origin = 2, taproot_key = 5, taproot_origin = 7;
}  // namespace psbt_output

/// Fields that are not known here are passed on.
struct Psbt {
  static constexpr size_t bytes_max = 1 << 20;
  using Fields = std::map<Bytes, Bytes>;

  /// Without the scripts and witnesses of its inputs.
  explicit Psbt(Transaction from);
  /// Errors: invalid_argument.
  static Result<Psbt> decode(BytesView bytes);
  Bytes encode() const;

  /// The output that the input spends, if a field says it.
  std::optional<Output> spent(size_t input) const;
  bool is_final(size_t input) const;
  /// Adds the scripts and, if wanted, the origins of the keys.
  void describe_input(size_t input, const Expansion& expansion, bool with_origins);
  void describe_output(size_t output, const Expansion& expansion, bool with_origins);
  /// Adds the signatures that these keys can make. With `finalizes`, inputs that have enough get their final scripts.
  /// Errors: invalid_argument where an input asks for another hash type.
  Status sign(const KeyRing& keys, uint8_t hash_type, bool finalizes);
  /// Nothing unless all inputs are final.
  std::optional<Transaction> extract() const;
  /// Errors: invalid_argument where that is about another transaction.
  Status combine(Psbt other);

  Transaction transaction;
  Fields global;  // beside the transaction
  std::vector<Fields> inputs, outputs;
};

/// The value of a field whose key is one byte; null where it is missing.
const Bytes* find_field(const Psbt::Fields& fields, char type);
/// Nothing where they are malformed.
std::optional<std::vector<Bytes>> decode_witness(BytesView bytes);
std::optional<KeyOrigin> decode_origin(BytesView bytes);
std::optional<Output> decode_output(BytesView bytes);

}  // namespace asterism::bitcoin
