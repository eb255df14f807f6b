#include "services/ledgers/bitcoin/hash.h"

#include <algorithm>

#include "engine/base/digest.h"

namespace asterism::bitcoin {

Hash sha256(BytesView bytes) { return ledgers::from_bytes<Hash>(digest_of(Digest::sha256, bytes)); }
Hash hash256(BytesView bytes) { return sha256(sha256(bytes).view()); }
Hash160 ripemd160(BytesView bytes) { return ledgers::from_bytes<Hash160>(digest_of(Digest::ripemd160, bytes)); }
Hash160 hash160(BytesView bytes) { return ripemd160(sha256(bytes).view()); }
Hash160 sha1(BytesView bytes) { return ledgers::from_bytes<Hash160>(digest_of(Digest::sha1, bytes)); }

Hash tagged_hash(std::string_view tag, BytesView bytes) {
  const Hash prefix = sha256(tag);
  Bytes message;
  message.append(prefix.view()).append(prefix.view()).append(bytes);
  return sha256(message);
}

std::string id_to_text(const Hash& id) {
  Hash reversed = id;
  std::ranges::reverse(reversed.bytes);
  return to_hex(reversed.view());
}

}  // namespace asterism::bitcoin
