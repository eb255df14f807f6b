#include "services/ledgers/bitcoin/zmtp.h"

#include <gtest/gtest.h>

namespace asterism::bitcoin::zmtp {
namespace zmtp_test {

Bytes command(std::string_view name, BytesView data) {
  Bytes body(1, static_cast<char>(name.size()));
  body += name;
  body += data;
  return Bytes("\4") + static_cast<char>(body.size()) + body;
}

Bytes ready(std::string_view type) {
  Bytes properties = "\x0bSocket-Type";
  ByteWriter(properties).u32_be(static_cast<uint32_t>(type.size()));
  properties += type;
  properties += Bytes("\x08Identity\0\0\0\0", 13);
  return command("READY", properties);
}

class ZmtpTest : public testing::Test {
 protected:
  std::string receive(BytesView bytes) {
    const Status taken = subscriber.receive(bytes, answer);
    return taken ? "" : taken.error().message;
  }
  void greet() {
    EXPECT_EQ(receive(greeting()), "");
    EXPECT_EQ(receive(ready("SUB")), "");
    EXPECT_EQ(answer, Bytes("\4\x19\5READY\x0bSocket-Type\0\0\0\3PUB", 27));
    answer.clear();
  }

  Subscriber subscriber;
  Bytes answer;
};

TEST_F(ZmtpTest, SubscribesByCommandsAndByMessages) {
  greet();
  EXPECT_TRUE(subscriber.is_ready());
  EXPECT_FALSE(subscriber.wants("hashblock"));
  EXPECT_EQ(receive(command("SUBSCRIBE", "hash")), "");
  EXPECT_EQ(receive(Bytes("\0\6\1rawtx", 8)), "");
  EXPECT_TRUE(subscriber.wants("hashblock"));
  EXPECT_TRUE(subscriber.wants("hashtx"));
  EXPECT_TRUE(subscriber.wants("rawtx"));
  EXPECT_FALSE(subscriber.wants("rawblock"));
  EXPECT_EQ(receive(command("CANCEL", "hash")), "");
  EXPECT_EQ(receive(Bytes("\0\6\0rawtx", 8)), "");
  EXPECT_FALSE(subscriber.wants("hashblock"));
  EXPECT_FALSE(subscriber.wants("rawtx"));
  EXPECT_EQ(receive(command("SUBSCRIBE", "")), "");
  EXPECT_TRUE(subscriber.wants("sequence"));
}

TEST_F(ZmtpTest, AnswersPings) {
  greet();
  EXPECT_EQ(receive(command("PING", Bytes("\0\x0a", 2) + "there?")), "");
  EXPECT_EQ(answer, command("PONG", "there?"));
}

TEST_F(ZmtpTest, RefusesOthers) {
  Bytes secret = greeting();
  secret.replace(12, 5, "PLAIN");
  EXPECT_EQ(receive(secret), "only the mechanism NULL is served");
  subscriber = {};
  Bytes old = greeting();
  old[10] = 2;
  EXPECT_EQ(receive(old), "it speaks ZMTP 2, not 3");
  subscriber = {};
  EXPECT_EQ(receive("GET / HTTP/1.1\r\nHost: 127.0.0.1:28332\r\nUser-Agent: curl/7.88.1\r\nAccept: */*\r\n\r\n"),
            "it does not speak ZMTP");
  subscriber = {};
  EXPECT_EQ(receive(greeting() + ready("REQ")), "only subscribers are served");
}

TEST_F(ZmtpTest, HoldsNoMoreThanItsLimits) {
  greet();
  for (size_t i = 0; i < subscriptions_max; ++i) EXPECT_EQ(receive(command("SUBSCRIBE", std::to_string(i))), "");
  EXPECT_EQ(receive(command("SUBSCRIBE", "1")), "");
  EXPECT_EQ(receive(command("SUBSCRIBE", "x")), "it has 100 subscriptions already");
  subscriber = {};
  greet();
  EXPECT_EQ(receive(Bytes("\2\0\0\0\0\0\1\0\0", 9)), "a frame is too long");
}

TEST(Zmtp, EncodesLongParts) {
  const Bytes body(300, 'x');
  const Bytes encoded = encode_message(std::array<BytesView, 2>{"topic", body});
  EXPECT_EQ(encoded, Bytes("\1\5topic\2\0\0\0\0\0\0\1\x2c", 16) + body);
}

}  // namespace zmtp_test
}  // namespace asterism::bitcoin::zmtp
