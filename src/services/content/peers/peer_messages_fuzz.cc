#include "engine/base/assert.h"
#include "services/content/peers/bitswap_message.h"
#include "services/content/peers/dht_message.h"
#include "services/content/peers/wantlist.h"

/// What is decoded as a message of bitswap or of the DHT is the same after it is encoded and decoded again.
using namespace asterism;
using namespace asterism::content;

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const Bytes bytes(reinterpret_cast<const char*>(data), size);
  if (const Result<BitswapMessage> message = BitswapMessage::decode(bytes)) {
    const Bytes framed = joined(message->encode());
    const Result<BitswapMessage> again = BitswapMessage::decode(Bytes(ByteReader(framed).sized()));
    ASSERT(again && joined(again->encode()) == framed);
    Wantlist wantlist;
    wantlist.apply(message->wants, message->replaces_wantlist);
    ASSERT(wantlist.take(Wantlist::wants_max).size() == wantlist.size());
  }
  if (const Result<DhtMessage> message = DhtMessage::decode(bytes)) {
    const Result<DhtMessage> again = DhtMessage::decode(message->encode());
    ASSERT(again && *again == *message);
    (void)name_of_record_key(message->key);  // it must only not crash
  }
  return 0;
}
