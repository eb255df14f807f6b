#include "services/keys/store/head.h"

namespace asterism::keys {

Bytes Head::encode() const {
  Bytes bytes;
  ByteWriter out(bytes);
  for (const uint64_t number : {version, first_expiry_ms, garbage_first, garbage_end}) out.varint(number);
  for (const Database& each : databases) {
    if (each.space == 0 && each.replaced == 0) continue;
    out.u8(static_cast<uint8_t>(&each - databases.data()));
    for (const uint64_t number : {each.space, each.keys, each.expiring, each.created, each.replaced})
      out.varint(number);
  }
  return bytes;
}

Result<Head> Head::decode(BytesView bytes) {
  ByteReader in(bytes);
  Head head;
  for (uint64_t* number : {&head.version, &head.first_expiry_ms, &head.garbage_first, &head.garbage_end})
    *number = in.varint();
  while (!in.at_end()) {
    const uint8_t index = in.u8();
    if (index >= head.databases.size()) return fail(ErrorCode::corrupt, "the head of keys names database {}", index);
    Database& each = head.databases[index];
    for (uint64_t* number : {&each.space, &each.keys, &each.expiring, &each.created, &each.replaced})
      *number = in.varint();
  }
  if (in.failed()) return fail(ErrorCode::corrupt, "the head of keys is malformed");
  return head;
}

}  // namespace asterism::keys
