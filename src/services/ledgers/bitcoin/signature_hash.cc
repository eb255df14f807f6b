#include "services/ledgers/bitcoin/signature_hash.h"

#include "engine/base/assert.h"
#include "services/ledgers/bitcoin/script.h"

namespace asterism::bitcoin {
namespace {

constexpr uint8_t output_mask = 0x1f;

template <class Write>
Hash hash_of(const Write& write) {
  Bytes bytes;
  ByteWriter out(bytes);
  write(out);
  return sha256(bytes);
}

/// Taproot signs SHA-256 of a list, BIP 143 the hash of that.
Hash twice(const Hash& once) { return sha256(once.view()); }

}  // namespace

Spending::Spending(const Transaction& transaction, std::vector<Output> spent)
    : transaction_(transaction), spent_(std::move(spent)) {
  ASSERT(spent_.size() == transaction.inputs.size());
  hashes_.out_points = hash_of([&](ByteWriter& out) {
    for (const Input& input : transaction.inputs) write_out_point(out, input.previous);
  });
  hashes_.values = hash_of([&](ByteWriter& out) {
    for (const Output& output : spent_) out.u64_le(static_cast<uint64_t>(output.value));
  });
  hashes_.scripts = hash_of([&](ByteWriter& out) {
    for (const Output& output : spent_) write_sized(out, output.script);
  });
  hashes_.sequences = hash_of([&](ByteWriter& out) {
    for (const Input& input : transaction.inputs) out.u32_le(input.sequence);
  });
  hashes_.outputs = hash_of([&](ByteWriter& out) {
    for (const Output& output : transaction.outputs) write_output(out, output);
  });
}

Hash legacy_signature_hash(const Transaction& transaction, size_t input, BytesView script, uint32_t hash_type) {
  const bool none = (hash_type & output_mask) == sign_none, single = (hash_type & output_mask) == sign_single;
  const bool alone = (hash_type & sign_anyone_can_pay) != 0;
  if (input >= transaction.inputs.size() || (single && input >= transaction.outputs.size())) {
    return Hash{{1}};  // the first version's answer to an error, signed ever since
  }
  Bytes bytes;
  ByteWriter out(bytes);
  out.u32_le(transaction.version);
  write_size(out, alone ? 1 : transaction.inputs.size());
  for (size_t i = 0; i < transaction.inputs.size(); ++i) {
    if (alone && i != input) continue;
    write_out_point(out, transaction.inputs[i].previous);
    write_sized(out, i == input ? without_code_separators(script) : Bytes{});
    out.u32_le(i != input && (none || single) ? 0 : transaction.inputs[i].sequence);
  }
  const size_t outputs = none ? 0 : single ? input + 1 : transaction.outputs.size();
  write_size(out, outputs);
  for (size_t i = 0; i < outputs; ++i) {
    write_output(out, single && i != input ? Output{.value = -1, .script = {}} : transaction.outputs[i]);
  }
  out.u32_le(transaction.lock_time);
  out.u32_le(hash_type);
  return hash256(bytes);
}

Hash witness_signature_hash(const Spending& spending, size_t input, BytesView script, uint8_t hash_type) {
  const Transaction& transaction = spending.transaction();
  const bool none = (hash_type & output_mask) == sign_none, single = (hash_type & output_mask) == sign_single;
  const bool alone = (hash_type & sign_anyone_can_pay) != 0;
  Hash outputs;
  if (!none && !single) {
    outputs = twice(spending.hashes().outputs);
  } else if (single && input < transaction.outputs.size()) {
    outputs = twice(hash_of([&](ByteWriter& out) { write_output(out, transaction.outputs[input]); }));
  }
  Bytes bytes;
  ByteWriter out(bytes);
  out.u32_le(transaction.version);
  out.raw((alone ? Hash{} : twice(spending.hashes().out_points)).view());
  out.raw((alone || none || single ? Hash{} : twice(spending.hashes().sequences)).view());
  write_out_point(out, transaction.inputs[input].previous);
  write_sized(out, script);
  out.u64_le(static_cast<uint64_t>(spending.spent(input).value));
  out.u32_le(transaction.inputs[input].sequence);
  out.raw(outputs.view());
  out.u32_le(transaction.lock_time);
  out.u32_le(hash_type);
  return hash256(bytes);
}

std::optional<Hash> taproot_signature_hash(const Spending& spending, size_t input, uint8_t hash_type,
                                           const TaprootContext& context) {
  const Transaction& transaction = spending.transaction();
  const uint8_t outputs = hash_type & ~sign_anyone_can_pay;
  const bool alone = (hash_type & sign_anyone_can_pay) != 0;
  if (outputs > sign_single || hash_type == sign_anyone_can_pay) return std::nullopt;
  if (outputs == sign_single && input >= transaction.outputs.size()) return std::nullopt;
  Bytes bytes;
  ByteWriter out(bytes);
  out.u8(0);  // the only version of this form
  out.u8(hash_type);
  out.u32_le(transaction.version);
  out.u32_le(transaction.lock_time);
  const Spending::Hashes& hashes = spending.hashes();
  if (!alone) {
    for (const Hash* hash : {&hashes.out_points, &hashes.values, &hashes.scripts, &hashes.sequences}) {
      out.raw(hash->view());
    }
  }
  if (outputs == sign_default || outputs == sign_all) out.raw(hashes.outputs.view());
  out.u8(static_cast<uint8_t>((context.leaf ? 2 : 0) + (context.annex ? 1 : 0)));
  if (alone) {
    write_out_point(out, transaction.inputs[input].previous);
    write_output(out, spending.spent(input));
    out.u32_le(transaction.inputs[input].sequence);
  } else {
    out.u32_le(static_cast<uint32_t>(input));
  }
  if (context.annex) out.raw(context.annex->view());
  if (outputs == sign_single) {
    out.raw(hash_of([&](ByteWriter& one) { write_output(one, transaction.outputs[input]); }).view());
  }
  if (context.leaf) {
    out.raw(context.leaf->view());
    out.u8(0);  // the only version of keys in scripts
    out.u32_le(context.code_separator);
  }
  return tagged_hash("TapSighash", bytes);
}

}  // namespace asterism::bitcoin
