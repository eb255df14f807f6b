// Signing of transactions that others have made.
#pragma once

#include "services/ledgers/bitcoin/rpc/call.h"

namespace asterism::bitcoin::rpc {

/// Such as "ALL|ANYONECANPAY".
Outcome<uint8_t> parse_hash_type(std::string_view text);

/// `previous`: outputs that the chain and the pool do not know, or scripts that they have only hashes of.
Outcome<Json> sign_transaction(const Call& call, Transaction transaction, KeyRing keys, const Json* previous,
                               std::string_view hash_type);

}  // namespace asterism::bitcoin::rpc
