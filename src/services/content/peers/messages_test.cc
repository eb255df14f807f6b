#include <gtest/gtest.h>

#include "services/content/peers/bitswap_message.h"
#include "services/content/peers/dht_message.h"

namespace asterism::content::messages_test {

Result<BitswapMessage> round_trip(const BitswapMessage& message) {
  const Bytes framed = joined(message.encode());
  return BitswapMessage::decode(Bytes(ByteReader(framed).sized()));
}

TEST(BitswapMessage, ABlockHasThePrefixOfItsCid) {
  const Cid old{.version = 0, .codec = codec::dag_pb, .hash = {.digest = sha256("ab")}};
  const BitswapMessage message{.blocks = {{.prefix = old, .bytes = "ab"}}};
  EXPECT_EQ(to_hex(joined(message.encode())), "0c1a0a0a040070122012026162");
}

TEST(BitswapMessage, ReadsWhatItWrites) {
  const Cid cid = Cid::of(codec::dag_json, "{}");
  const BitswapMessage message{.wants = {{.cid = cid, .kind = WantlistEntry::Kind::have, .priority = -1},
                                         {.cid = cid, .kind = WantlistEntry::Kind::cancel},
                                         {.cid = cid, .priority = INT32_MAX, .sends_dont_have = true}},
                               .replaces_wantlist = true,
                               .blocks = {{.prefix = cid, .bytes = Bytes(100'000, 'x')}, {.prefix = cid}},
                               .presences = {{.cid = cid, .is_present = true}, {.cid = cid}}};
  const BitswapMessage read = round_trip(message).value();
  EXPECT_EQ(read.wants, message.wants);
  EXPECT_EQ(read.presences, message.presences);
  EXPECT_EQ(joined(read.encode()), joined(message.encode()));
}

TEST(BitswapMessage, HasLimits) {
  const Cid cid = Cid::of(codec::raw, "");
  const BitswapMessage large{.blocks = {{.prefix = cid, .bytes = Bytes(block_bytes_max + 1, 'x')}}};
  EXPECT_EQ(round_trip(large).error().code, ErrorCode::too_large);
  const BitswapMessage many{.wants = std::vector<WantlistEntry>(BitswapMessage::entries_max + 1, {.cid = cid})};
  EXPECT_EQ(round_trip(many).value().wants.size(), BitswapMessage::entries_max);
  EXPECT_EQ(BitswapMessage::decode("\x0a\x05").error().code, ErrorCode::corrupt);
}

TEST(DhtMessage, ReadsWhatItWrites) {
  const PeerId id = PeerId::of(PrivateKey(sha256("")).public_key());
  const DhtMessage message{.type = DhtMessage::Type::get_value,
                           .key = record_key(id),
                           .value = "record",
                           .closer = {{.id = id, .addresses = {Multiaddr::of({"10.0.0.1", 4001})}}},
                           .providers = {{.id = id}}};
  EXPECT_EQ(DhtMessage::decode(message.encode()).value(), message);
  EXPECT_EQ(name_of_record_key(message.key).value(), id);
  EXPECT_EQ(name_of_record_key("/pk/x").error().code, ErrorCode::unsupported);
  EXPECT_EQ(DhtMessage::decode("\x08\x06").error().code, ErrorCode::unsupported);
  EXPECT_EQ(DhtMessage::decode(DhtMessage{.key = Bytes(200, 'k')}.encode()).error().code, ErrorCode::too_large);
}

}  // namespace asterism::content::messages_test
