#include "services/ledgers/bitcoin/message.h"

#include <gtest/gtest.h>

#include "services/ledgers/bitcoin/test_transactions.h"

namespace asterism::bitcoin {
namespace message_test {

Hash some_id(uint8_t seed) {
  Hash id;
  id.bytes.fill(seed);
  return id;
}

std::vector<Message> one_of_each() {
  const InventoryItem item{.type = InventoryItem::block | InventoryItem::with_witness, .id = some_id(1)};
  Block block{.header = {}, .transactions = {first_payment()}};
  block.header.version = 4;
  return {Version{.services = service_network, .time_s = -1, .nonce = 5, .agent = "/x/", .height = 3},
          Verack{},
          Inv{{{item, item}}},
          GetData{{{item}}},
          NotFound{},
          GetHeaders{{.known = {some_id(2), some_id(3)}, .stop = some_id(4)}},
          GetBlocks{},
          Headers{{block.header, BlockHeader{}}},
          BlockMessage{block},
          TransactionMessage{first_payment()},
          Ping{9},
          Pong{10},
          FeeFilter{1000},
          GetAddr{},
          Addr{{KnownAddress{.time_s = 1, .address = {.services = 2, .ip = {}, .port = 18444}}}},
          AddrV2{{KnownAddressV2{.time_s = 1, .services = 300, .network = 1, .address = "abcd", .port = 2}}},
          GetPool{},
          SendHeaders{},
          SendAddrV2{},
          WtxidRelay{}};
}

TEST(BitcoinMessage, ComesBackAsItWas) {
  const auto messages = one_of_each();
  ASSERT_EQ(messages.size(), std::variant_size_v<Message>);
  for (const Message& message : messages) {
    const Bytes bytes = encode_message(message);
    for (size_t part = 0; part < bytes.size(); part += 1 + part / 8) {
      const auto frame = parse_frame(BytesView(bytes).substr(0, part));
      ASSERT_TRUE(frame && !*frame) << message.index();
    }
    const Bytes with_more = bytes + "more";
    const auto frame = parse_frame(with_more);
    ASSERT_TRUE(frame && *frame) << message.index();
    EXPECT_EQ((*frame)->bytes, bytes.size());
    const auto decoded = decode_message((*frame)->command, (*frame)->payload);
    ASSERT_TRUE(decoded && *decoded) << (*frame)->command;
    EXPECT_TRUE(**decoded == message) << (*frame)->command;
    if ((*frame)->payload.empty() || message.index() == 0) continue;
    EXPECT_FALSE(decode_message((*frame)->command, Bytes((*frame)->payload) + "x")) << (*frame)->command;
  }
}

TEST(BitcoinMessage, KnownBytes) {
  EXPECT_EQ(to_hex(encode_message(Verack{})), "fabfb5da76657261636b000000000000000000005df6e0e2");
}

TEST(BitcoinMessage, WhatCannotBeIsRefused) {
  Bytes verack = encode_message(Verack{});
  verack.back() ^= 1;
  EXPECT_EQ(parse_frame(verack).error().code, ErrorCode::corrupt);
  EXPECT_EQ(parse_frame("GET / HTTP/1.1").error().code, ErrorCode::corrupt);
  Bytes large(
      "\xfa\xbf\xb5\xda"
      "block\0\0\0\0\0\0\0",
      16);
  ByteWriter out(large);
  out.u32_le(payload_bytes_max + 1);
  out.u32_le(0);
  EXPECT_EQ(parse_frame(large).error().code, ErrorCode::too_large);

  Bytes list;
  ByteWriter items(list);
  write_size(items, inventory_max + 1);
  list.append((inventory_max + 1) * 36, '\0');
  EXPECT_FALSE(decode_message("inv", list));
  EXPECT_FALSE(decode_message("headers", Bytes("\xfd\xd0\x07", 3)));
  EXPECT_FALSE(decode_message("nothing", "").value());
}

}  // namespace message_test
}  // namespace asterism::bitcoin
