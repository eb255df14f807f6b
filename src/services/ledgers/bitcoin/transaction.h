// Transactions of Bitcoin: their bytes, ids and weight, and the rules that need no other transaction.
#pragma once

#include <cstdint>
#include <vector>

#include "engine/base/result.h"
#include "services/ledgers/bitcoin/hash.h"

namespace asterism::bitcoin {

inline constexpr int64_t coin = 100'000'000;
inline constexpr int64_t value_max = 21'000'000 * coin;
inline constexpr size_t block_weight_max = 4'000'000;
inline constexpr size_t witness_scale = 4;  // a byte outside witnesses weighs as much as so many inside

/// An output of an earlier transaction.
struct OutPoint {
  Hash transaction;
  uint32_t index = 0;

  auto operator<=>(const OutPoint&) const = default;
};

/// What a coinbase has in place of an output.
inline constexpr uint32_t no_index = 0xffffffff;
inline constexpr OutPoint no_output{{}, no_index};

inline constexpr uint32_t sequence_final = 0xffffffff;

struct Input {
  OutPoint previous;
  Bytes script;
  uint32_t sequence = sequence_final;
  std::vector<Bytes> witness;

  bool operator==(const Input&) const = default;
};

struct Output {
  int64_t value = 0;  // in satoshis
  Bytes script;

  bool operator==(const Output&) const = default;
};

struct Transaction {
  uint32_t version = 2;
  std::vector<Input> inputs;
  std::vector<Output> outputs;
  uint32_t lock_time = 0;

  bool operator==(const Transaction&) const = default;
  bool has_witness() const;
  bool is_coinbase() const { return inputs.size() == 1 && inputs[0].previous == no_output; }
};

/// Bitcoin's variable-length number. Reading fails where a shorter form exists.
void write_size(ByteWriter& out, uint64_t size);
uint64_t read_size(ByteReader& in);
/// Its size, then the bytes.
void write_sized(ByteWriter& out, BytesView bytes);

enum class Witnesses : uint8_t { with, without };

/// Without witnesses it is the form that the txid is made of. With them, a transaction that has none has that form too.
void write_transaction(ByteWriter& out, const Transaction& transaction, Witnesses witnesses = Witnesses::with);
void write_out_point(ByteWriter& out, const OutPoint& out_point);
void write_output(ByteWriter& out, const Output& output);
/// Takes both forms (BIP 144). Malformed bytes make the reader fail. A transaction with outputs but no inputs is read
/// back only `without`: its bytes look like the form with witnesses.
Transaction read_transaction(ByteReader& in, Witnesses witnesses = Witnesses::with);

Bytes encode_transaction(const Transaction& transaction, Witnesses witnesses = Witnesses::with);
/// Of exactly these bytes.
Result<Transaction> decode_transaction(BytesView bytes, Witnesses witnesses = Witnesses::with);

Hash txid(const Transaction& transaction);
Hash wtxid(const Transaction& transaction);
size_t weight(const Transaction& transaction);

/// The rules that a transaction keeps or breaks by itself. The message of an error is the reason's name among Bitcoin's
/// nodes, such as bad-txns-vin-empty.
Status check_transaction(const Transaction& transaction);

}  // namespace asterism::bitcoin
