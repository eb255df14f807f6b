// Blocks, transactions and receipts as JSON-RPC gives them.
#pragma once

#include "services/ledgers/ethereum/rpc_call.h"

namespace asterism::ledgers {

/// With whole transactions, or their hashes alone.
json::object to_json(const MinedBlock& mined, bool whole);
/// As newHeads has it.
json::object header_to_json(const BlockHeader& header, const Hash& hash);
json::object transaction_to_json(const MinedBlock& mined, size_t index);
json::object waiting_to_json(const WaitingTransaction& waits);
json::object receipt_to_json(const MinedBlock& mined, size_t index);
json::array receipts_to_json(const MinedBlock& mined);
/// Those of a block that match, added to `found`.
void add_logs(const MinedBlock& mined, const LogCriteria& criteria, json::array& found);

}  // namespace asterism::ledgers
