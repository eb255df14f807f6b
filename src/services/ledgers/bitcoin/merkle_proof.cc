#include "services/ledgers/bitcoin/merkle_proof.h"

#include <algorithm>
#include <bit>

#include "engine/base/assert.h"

namespace asterism::bitcoin {
namespace {

/// The tree in depth-first order: a flag for each visited node, and a hash for each that is not descended into. A node
/// is named by its height above the leaves and its place in that row.
class PartialTree {
 public:
  explicit PartialTree(uint64_t leaves) : leaves_(leaves) { ASSERT(leaves > 0); }

  int top() const { return std::bit_width(leaves_ - 1); }

  void build(const std::vector<Hash>& ids, const std::set<Hash>& wanted, int height, uint64_t place) {
    const auto below = std::span(ids).subspan(place << height).first(leaves_below(height, place));
    const bool is_on_path = std::ranges::any_of(below, [&](const Hash& id) { return wanted.contains(id); });
    flags.push_back(is_on_path);
    if (height == 0 || !is_on_path) return hashes.push_back(hash_of(ids, height, place));
    build(ids, wanted, height - 1, 2 * place);
    if (has_right_child(height, place)) build(ids, wanted, height - 1, 2 * place + 1);
  }

  /// Returns the node's hash, and appends the proved ids below it. Nothing if the tree is inconsistent.
  std::optional<Hash> extract(int height, uint64_t place, std::vector<Hash>& proved) {
    if (next_flag_ == flags.size() || next_hash_ == hashes.size()) return std::nullopt;
    const bool is_on_path = flags[next_flag_++];
    if (height == 0 && is_on_path) proved.push_back(hashes[next_hash_]);
    if (height == 0 || !is_on_path) return hashes[next_hash_++];
    const auto left = extract(height - 1, 2 * place, proved);
    if (!left) return std::nullopt;
    if (!has_right_child(height, place)) return parent_of(*left, *left);
    const auto right = extract(height - 1, 2 * place + 1, proved);
    // Equal children would prove a transaction twice (CVE-2012-2459).
    if (!right || right == left) return std::nullopt;
    return parent_of(*left, *right);
  }
  bool is_used_up() const { return next_hash_ == hashes.size() && flags.size() - next_flag_ < 8; }

  std::vector<Hash> hashes;
  std::vector<bool> flags;

 private:
  static Hash parent_of(const Hash& left, const Hash& right) {
    return hash256(Bytes(left.view()).append(right.view()));
  }
  uint64_t leaves_below(int height, uint64_t place) const {
    return std::min(uint64_t{1} << height, leaves_ - (place << height));
  }
  bool has_right_child(int height, uint64_t place) const { return (2 * place + 1) << (height - 1) < leaves_; }
  Hash hash_of(const std::vector<Hash>& ids, int height, uint64_t place) const {
    if (height == 0) return ids[place];
    const Hash left = hash_of(ids, height - 1, 2 * place);
    return parent_of(left, has_right_child(height, place) ? hash_of(ids, height - 1, 2 * place + 1) : left);
  }

  const uint64_t leaves_;
  size_t next_hash_ = 0, next_flag_ = 0;
};

}  // namespace

Bytes encode_merkle_proof(const BlockHeader& header, const std::vector<Hash>& ids, const std::set<Hash>& proved) {
  PartialTree tree(ids.size());
  tree.build(ids, proved, tree.top(), 0);
  Bytes flags((tree.flags.size() + 7) / 8, '\0');
  for (size_t i = 0; i < tree.flags.size(); ++i)
    flags[i / 8] = static_cast<char>(flags[i / 8] | tree.flags[i] << i % 8);
  Bytes bytes = encode_header(header);
  ByteWriter out(bytes);
  out.u32_le(static_cast<uint32_t>(ids.size()));
  write_size(out, tree.hashes.size());
  for (const Hash& hash : tree.hashes) out.raw(hash.view());
  write_sized(out, flags);
  return bytes;
}

Result<MerkleProof> decode_merkle_proof(BytesView bytes) {
  ByteReader in(bytes);
  const auto header = decode_header(in.raw(header_bytes));
  const uint32_t transactions = in.u32_le();
  BytesView hashes = in.raw(std::min<uint64_t>(read_size(in), bytes.size()) * sizeof(Hash));
  const BytesView flags = in.raw(read_size(in));
  if (!header || in.failed() || transactions == 0) return fail(ErrorCode::invalid_argument, "the proof is malformed");
  PartialTree tree(transactions);
  for (; !hashes.empty(); hashes.remove_prefix(sizeof(Hash)))
    tree.hashes.push_back(from_bytes<Hash>(hashes.substr(0, sizeof(Hash))));
  for (size_t i = 0; i < 8 * flags.size(); ++i) tree.flags.push_back((flags[i / 8] >> i % 8 & 1) != 0);
  MerkleProof proof{.header = *header, .transactions = transactions, .proved = {}};
  const std::optional<Hash> root = tree.extract(tree.top(), 0, proof.proved);
  if (root != header->merkle_root || !tree.is_used_up()) proof.proved.clear();
  return proof;
}

}  // namespace asterism::bitcoin
