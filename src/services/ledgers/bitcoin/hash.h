// The hash functions of Bitcoin.
#pragma once

#include <string>
#include <string_view>

#include "services/ledgers/types.h"

namespace asterism::bitcoin {

using ledgers::from_bytes;
using ledgers::Hash;
using Hash160 = ledgers::FixedBytes<20>;

Hash sha256(BytesView bytes);
/// SHA-256 of SHA-256: ids of transactions and blocks, Merkle trees, signatures before Taproot.
Hash hash256(BytesView bytes);
/// RIPEMD-160 of SHA-256: what addresses have of keys and scripts.
Hash160 hash160(BytesView bytes);
Hash160 ripemd160(BytesView bytes);
Hash160 sha1(BytesView bytes);
/// BIP 340: a hash that is worth nothing under another tag.
Hash tagged_hash(std::string_view tag, BytesView bytes);

/// Ids are shown, and typed, with their last byte first.
std::string id_to_text(const Hash& id);

}  // namespace asterism::bitcoin
