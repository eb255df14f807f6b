// Blocks, transactions and scripts as Bitcoin Core shows them in JSON.
#pragma once

#include "services/ledgers/bitcoin/rpc/call.h"

namespace asterism::bitcoin::rpc {

/// Such as "OP_DUP OP_HASH160 89ab… OP_EQUALVERIFY OP_CHECKSIG".
std::string to_asm(BytesView script);
boost::json::object script_json(BytesView script);

/// `spent`: what its inputs spend, where the fee is wanted; `with_spent`: and these too.
boost::json::object transaction_json(const Transaction& transaction, const std::vector<UnspentOutput>* spent = nullptr,
                                     bool with_spent = false);
/// The transaction's block, and how deep it lies.
void add_place(boost::json::object& json, const Blockchain& chain, const BlockNode& node);

double difficulty(uint32_t bits);
int64_t confirmations(const Blockchain& chain, const BlockNode& node);  // -1 outside of the chain
Json work_json(const uint256& work);
Outcome<boost::json::object> header_json(const Blockchain& chain, const BlockNode& node);
Outcome<const BlockNode*> find_block(const Blockchain& chain, const Hash& id);

}  // namespace asterism::bitcoin::rpc
