#include "engine/runtime/datagrams.h"

#include "engine/runtime/real/test_core.h"

namespace asterism {
namespace {

struct RealDatagramsTest : TestCore {
  Task<void> expect_next(Bytes bytes) {
    const Datagram datagram = (co_await receive(*receiver)).value();
    EXPECT_EQ(datagram.bytes, bytes);
    EXPECT_EQ(datagram.from, sender->local_address());
  }
  std::unique_ptr<DatagramSocket> sender = core.datagrams().bind({"127.0.0.1", 0}).value();
  std::unique_ptr<DatagramSocket> receiver = core.datagrams().bind({"127.0.0.1", 0}).value();
  Address to = receiver->local_address();
};

TEST_F(RealDatagramsTest, KeepsBoundariesFromEmptyToLargest) {
  const Bytes all[] = {"one", "", Bytes(datagram_bytes_max, 'x')};
  for (const Bytes& bytes : all) ASSERT_TRUE(sender->send(to, bytes));
  for (const Bytes& bytes : all) run(expect_next(bytes));
}

TEST_F(RealDatagramsTest, WhatHasArrivedIsTakenAtOnce) {
  EXPECT_FALSE(receiver->try_receive());
  for (const char* bytes : {"one", "two"}) ASSERT_TRUE(sender->send(to, bytes));
  run(expect_next("one"));
  std::optional<Datagram> second;
  ASSERT_TRUE(core.run_until([&] { return second || (second = receiver->try_receive()); }, 5s));
  EXPECT_EQ(second->bytes, "two");
  EXPECT_EQ(second->from, sender->local_address());
  EXPECT_FALSE(receiver->try_receive());
}

TEST_F(RealDatagramsTest, RejectsBadInput) {
  EXPECT_EQ(core.datagrams().bind(to).error().code, ErrorCode::already_exists);
  EXPECT_EQ(sender->send({"no address", 1}, "").error().code, ErrorCode::invalid_argument);
  EXPECT_EQ(sender->send(to, Bytes(datagram_bytes_max + 1, 'x')).error().code, ErrorCode::too_large);
}

TEST_F(RealDatagramsTest, DestroyingDropsTheCallbackAndFreesThePort) {
  ASSERT_TRUE(sender->send(to, "unread"));
  receiver->receive([](Result<Datagram>) { ADD_FAILURE(); });
  receiver.reset();
  receiver = core.datagrams().bind(to).value();
  ASSERT_TRUE(sender->send(to, "read"));
  run(expect_next("read"));
}

}  // namespace
}  // namespace asterism
