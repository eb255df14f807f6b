#include "services/ledgers/bitcoin/transaction.h"

#include <algorithm>

namespace asterism::bitcoin {
namespace {

// The shortest forms, by which counts are checked before anything is allocated.
constexpr size_t input_bytes_min = 41;
constexpr size_t output_bytes_min = 9;

constexpr uint8_t witness_flag = 1;

size_t read_count(ByteReader& in, size_t item_bytes_min) {
  const uint64_t count = read_size(in);
  if (count <= in.remaining() / item_bytes_min) return count;
  in.fail();
  return 0;
}

std::vector<Input> read_inputs(ByteReader& in) {
  std::vector<Input> inputs(read_count(in, input_bytes_min));
  for (Input& input : inputs) {
    const BytesView id = in.raw(sizeof(Hash));
    if (in.failed()) return {};
    input.previous = {from_bytes<Hash>(id), in.u32_le()};
    input.script = in.raw(read_size(in));
    input.sequence = in.u32_le();
  }
  return inputs;
}

std::vector<Output> read_outputs(ByteReader& in) {
  std::vector<Output> outputs(read_count(in, output_bytes_min));
  for (Output& output : outputs) {
    output.value = static_cast<int64_t>(in.u64_le());
    output.script = in.raw(read_size(in));
  }
  return outputs;
}

void read_witnesses(ByteReader& in, std::vector<Input>& inputs) {
  for (Input& input : inputs) {
    const size_t count = read_count(in, 1);
    for (size_t i = 0; i < count && !in.failed(); ++i) input.witness.emplace_back(in.raw(read_size(in)));
  }
}

}  // namespace

bool Transaction::has_witness() const {
  return std::ranges::any_of(inputs, [](const Input& input) { return !input.witness.empty(); });
}

void write_size(ByteWriter& out, uint64_t size) {
  if (size < 0xfd) {
    out.u8(static_cast<uint8_t>(size));
  } else if (size <= 0xffff) {
    out.u8(0xfd);
    out.u16_le(static_cast<uint16_t>(size));
  } else if (size <= 0xffffffff) {
    out.u8(0xfe);
    out.u32_le(static_cast<uint32_t>(size));
  } else {
    out.u8(0xff);
    out.u64_le(size);
  }
}

uint64_t read_size(ByteReader& in) {
  const uint8_t first = in.u8();
  if (first < 0xfd) return first;
  const uint64_t size = first == 0xfd ? in.u16_le() : first == 0xfe ? in.u32_le() : in.u64_le();
  const uint64_t least = first == 0xfd ? 0xfd : first == 0xfe ? 0x10000 : 0x100000000;
  if (size >= least) return size;
  in.fail();
  return 0;
}

void write_sized(ByteWriter& out, BytesView bytes) {
  write_size(out, bytes.size());
  out.raw(bytes);
}

void write_out_point(ByteWriter& out, const OutPoint& out_point) {
  out.raw(out_point.transaction.view());
  out.u32_le(out_point.index);
}

void write_output(ByteWriter& out, const Output& output) {
  out.u64_le(static_cast<uint64_t>(output.value));
  write_sized(out, output.script);
}

void write_transaction(ByteWriter& out, const Transaction& transaction, Witnesses witnesses) {
  const bool with_witness = witnesses == Witnesses::with && transaction.has_witness();
  out.u32_le(transaction.version);
  if (with_witness) {
    out.u8(0);  // older readers see a transaction without inputs
    out.u8(witness_flag);
  }
  write_size(out, transaction.inputs.size());
  for (const Input& input : transaction.inputs) {
    write_out_point(out, input.previous);
    write_sized(out, input.script);
    out.u32_le(input.sequence);
  }
  write_size(out, transaction.outputs.size());
  for (const Output& output : transaction.outputs) write_output(out, output);
  if (with_witness) {
    for (const Input& input : transaction.inputs) {
      write_size(out, input.witness.size());
      for (const Bytes& item : input.witness) write_sized(out, item);
    }
  }
  out.u32_le(transaction.lock_time);
}

Transaction read_transaction(ByteReader& in, Witnesses witnesses) {
  Transaction transaction;
  transaction.version = in.u32_le();
  // No inputs and then something: that is the form with witnesses.
  const bool with_witness =
      witnesses == Witnesses::with && in.remaining() >= 2 && in.rest()[0] == 0 && in.rest()[1] != 0;
  if (with_witness) {
    in.u8();
    if (in.u8() != witness_flag) in.fail();
  }
  transaction.inputs = read_inputs(in);
  transaction.outputs = read_outputs(in);
  if (with_witness) {
    read_witnesses(in, transaction.inputs);
    if (!transaction.has_witness()) in.fail();
  }
  transaction.lock_time = in.u32_le();
  return transaction;
}

Bytes encode_transaction(const Transaction& transaction, Witnesses witnesses) {
  Bytes bytes;
  ByteWriter out(bytes);
  write_transaction(out, transaction, witnesses);
  return bytes;
}

Result<Transaction> decode_transaction(BytesView bytes, Witnesses witnesses) {
  ByteReader in(bytes);
  Transaction transaction = read_transaction(in, witnesses);
  if (in.failed() || !in.at_end()) return fail(ErrorCode::invalid_argument, "these bytes are no transaction");
  return transaction;
}

Hash txid(const Transaction& transaction) { return hash256(encode_transaction(transaction, Witnesses::without)); }
Hash wtxid(const Transaction& transaction) { return hash256(encode_transaction(transaction)); }

size_t weight(const Transaction& transaction) {
  return encode_transaction(transaction, Witnesses::without).size() * (witness_scale - 1) +
         encode_transaction(transaction).size();
}

Status check_transaction(const Transaction& transaction) {
  const auto bad = [](const char* reason) { return fail(ErrorCode::invalid_argument, "{}", reason); };
  if (transaction.inputs.empty()) return bad("bad-txns-vin-empty");
  if (transaction.outputs.empty()) return bad("bad-txns-vout-empty");
  if (encode_transaction(transaction, Witnesses::without).size() * witness_scale > block_weight_max) {
    return bad("bad-txns-oversize");
  }
  int64_t total = 0;
  for (const Output& output : transaction.outputs) {
    if (output.value < 0) return bad("bad-txns-vout-negative");
    if (output.value > value_max) return bad("bad-txns-vout-toolarge");
    total += output.value;
    if (total > value_max) return bad("bad-txns-txouttotal-toolarge");
  }
  std::vector<OutPoint> spent;
  spent.reserve(transaction.inputs.size());
  for (const Input& input : transaction.inputs) spent.push_back(input.previous);
  std::ranges::sort(spent);
  if (std::ranges::adjacent_find(spent) != spent.end()) return bad("bad-txns-inputs-duplicate");
  if (transaction.is_coinbase()) {
    const size_t size = transaction.inputs[0].script.size();
    if (size < 2 || size > 100) return bad("bad-cb-length");
  } else if (std::ranges::binary_search(spent, no_output)) {
    return bad("bad-txns-prevout-null");
  }
  return {};
}

}  // namespace asterism::bitcoin
