// Proofs that transactions are in a block.
#include "services/ledgers/bitcoin/merkle_proof.h"
#include "services/ledgers/bitcoin/rpc/forms.h"

namespace asterism::bitcoin::rpc {
namespace {

using boost::json::array;

Outcome<Json> get_proof(const Call& call) {
  TRY(const array* named, call.params.array(0));
  if (named->empty()) return refuse(Code::parameter, "Parameter 'txids' cannot be empty");
  std::set<Hash> wanted;
  for (const Json& each : *named) {
    TRY(const Hash id, Params(array(1, each)).id(0));
    if (!wanted.insert(id).second)
      return refuse(Code::parameter, "Invalid parameter, duplicated txid: {}", id_to_text(id));
  }
  std::optional<Hash> block_id = call.chain().store().block_of(*wanted.begin());
  if (call.params.find(1) != nullptr) {
    TRY(block_id, call.params.id(1));
    TRY(std::ignore, find_block(call.chain(), *block_id));
  }
  if (!block_id) return refuse(Code::address, "Transaction not yet in block");
  TRY(const auto block, call.chain().store().block(*block_id));
  std::vector<Hash> ids;
  for (const Transaction& transaction : block->transactions) ids.push_back(txid(transaction));
  if (std::ranges::count_if(ids, [&](const Hash& id) { return wanted.contains(id); }) != std::ssize(wanted))
    return refuse(Code::address, "Not all transactions found in specified or retrieved block");
  return hex_json(encode_merkle_proof(block->header, ids, wanted));
}

Outcome<Json> verify_proof(const Call& call) {
  TRY(const std::string text, call.params.text(0));
  Bytes bytes;
  if (!from_hex(text, bytes)) return refuse(Code::parameter, "proof must be hexadecimal string");
  const auto proof = decode_merkle_proof(bytes);
  if (!proof) return refuse(Code::decoding, "{}", proof.error().message);
  array ids;
  if (proof->proved.empty()) return ids;
  const auto node = find_block(call.chain(), block_id(proof->header));
  if (!node || !call.chain().has(**node)) return refuse(Code::address, "Block not found in chain");
  TRY(const auto block, call.chain().store().block((*node)->id));
  // With another count, inner nodes of the tree would pass for transactions.
  if (block->transactions.size() != proof->transactions) return ids;
  for (const Hash& id : proof->proved) ids.push_back(id_json(id));
  return ids;
}

constexpr Method proof_method_table[] = {
    {.name = "gettxoutproof", .parameters = "txids blockhash?", .run = get_proof},
    {.name = "verifytxoutproof", .parameters = "proof", .run = verify_proof},
};

}  // namespace

std::span<const Method> proof_methods() { return proof_method_table; }

}  // namespace asterism::bitcoin::rpc
