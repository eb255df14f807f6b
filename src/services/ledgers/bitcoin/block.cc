#include "services/ledgers/bitcoin/block.h"

#include <algorithm>

namespace asterism::bitcoin {
namespace {

constexpr size_t transaction_bytes_min = 10;

constexpr BytesView commitment_prefix{"\x6a\x24\xaa\x21\xa9\xed", 6};  // OP_RETURN, a push of 36 bytes, and a mark
constexpr size_t commitment_bytes = commitment_prefix.size() + sizeof(Hash);

Hash hash_pair(const Hash& left, const Hash& right) {
  Bytes both;
  both.append(left.view()).append(right.view());
  return hash256(both);
}

BlockHeader read_header(ByteReader& in) {
  BlockHeader header;
  const BytesView bytes = in.raw(header_bytes);
  if (in.failed()) return header;
  ByteReader fields(bytes);
  header.version = fields.u32_le();
  header.previous = from_bytes<Hash>(fields.raw(sizeof(Hash)));
  header.merkle_root = from_bytes<Hash>(fields.raw(sizeof(Hash)));
  header.time_s = fields.u32_le();
  header.bits = fields.u32_le();
  header.nonce = fields.u32_le();
  return header;
}

}  // namespace

Bytes encode_header(const BlockHeader& header) {
  Bytes bytes;
  ByteWriter out(bytes);
  out.u32_le(header.version);
  out.raw(header.previous.view());
  out.raw(header.merkle_root.view());
  out.u32_le(header.time_s);
  out.u32_le(header.bits);
  out.u32_le(header.nonce);
  return bytes;
}

Result<BlockHeader> decode_header(BytesView bytes) {
  ByteReader in(bytes);
  const BlockHeader header = read_header(in);
  if (in.failed() || !in.at_end()) return fail(ErrorCode::invalid_argument, "a block's header has 80 bytes");
  return header;
}

Hash block_id(const BlockHeader& header) { return hash256(encode_header(header)); }

Bytes encode_block(const Block& block, Witnesses witnesses) {
  Bytes bytes = encode_header(block.header);
  ByteWriter out(bytes);
  write_size(out, block.transactions.size());
  for (const Transaction& transaction : block.transactions) write_transaction(out, transaction, witnesses);
  return bytes;
}

Result<Block> decode_block(BytesView bytes) {
  ByteReader in(bytes);
  Block block{.header = read_header(in), .transactions = {}};
  const uint64_t count = read_size(in);
  if (count > in.remaining() / transaction_bytes_min) in.fail();
  for (uint64_t i = 0; i < count && !in.failed(); ++i) block.transactions.push_back(read_transaction(in));
  if (in.failed() || !in.at_end()) return fail(ErrorCode::invalid_argument, "these bytes are no block");
  return block;
}

size_t weight(const Block& block) {
  return encode_block(block, Witnesses::without).size() * (witness_scale - 1) + encode_block(block).size();
}

MerkleRoot merkle_root(std::vector<Hash> leaves) {
  MerkleRoot result;
  if (leaves.empty()) return result;
  while (leaves.size() > 1) {
    for (size_t i = 0; i + 1 < leaves.size(); i += 2) result.is_ambiguous |= leaves[i] == leaves[i + 1];
    if (leaves.size() % 2 != 0) leaves.push_back(leaves.back());
    for (size_t i = 0; i < leaves.size() / 2; ++i) leaves[i] = hash_pair(leaves[2 * i], leaves[2 * i + 1]);
    leaves.resize(leaves.size() / 2);
  }
  result.root = leaves[0];
  return result;
}

MerkleRoot transactions_root(const Block& block) {
  std::vector<Hash> ids;
  for (const Transaction& transaction : block.transactions) ids.push_back(txid(transaction));
  return merkle_root(std::move(ids));
}

Hash witness_root(const Block& block) {
  std::vector<Hash> ids;
  for (const Transaction& transaction : block.transactions) ids.push_back(ids.empty() ? Hash{} : wtxid(transaction));
  return merkle_root(std::move(ids)).root;
}

bool has_valid_witness_commitment(const Block& block) {
  if (block.transactions.empty()) return true;
  const Transaction& coinbase = block.transactions[0];
  const Output* commitment = nullptr;  // the last one counts
  for (const Output& output : coinbase.outputs) {
    if (output.script.size() >= commitment_bytes && output.script.starts_with(commitment_prefix)) commitment = &output;
  }
  if (commitment == nullptr) return std::ranges::none_of(block.transactions, &Transaction::has_witness);
  if (coinbase.inputs.empty()) return false;
  const std::vector<Bytes>& reserved = coinbase.inputs[0].witness;
  if (reserved.size() != 1 || reserved[0].size() != sizeof(Hash)) return false;
  return BytesView(commitment->script).substr(commitment_prefix.size(), sizeof(Hash)) ==
         hash_pair(witness_root(block), from_bytes<Hash>(reserved[0])).view();
}

}  // namespace asterism::bitcoin
