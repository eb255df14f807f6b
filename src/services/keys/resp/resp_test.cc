#include <gtest/gtest.h>

#include <cmath>

#include "engine/base/work.h"
#include "services/keys/resp/glob.h"
#include "services/keys/resp/number.h"
#include "services/keys/resp/reply.h"
#include "services/keys/resp/request.h"
#include "services/keys/resp/slot.h"
#include "services/keys/resp/value.h"

namespace asterism::keys::resp {
namespace {

std::string error_of_request(BytesView bytes) { return RequestReader(100).take(bytes).error().message; }

TEST(Resp, ArraysAndInlineCommandsAreReadAndEmptyOnesSkipped) {
  BytesView in = "*0\r\n\r\n*2\r\n$3\r\nget\r\n$0\r\n\r\nset 'a b' \"\\x41\\n\" c\n*1\r\n$4\r\npi";
  RequestReader reader(100);
  EXPECT_EQ(*reader.take(in), pack({"get", ""}));
  EXPECT_EQ(*reader.take(in), pack({"set", "a b", "A\n", "c"}));
  EXPECT_EQ(*reader.take(in), std::nullopt);
  in = "ng\r\n";
  EXPECT_EQ(*reader.take(in), pack({"ping"}));
}

TEST(Resp, MalformedAndLargeRequestsAreErrorsBeforeTheirBytesCome) {
  EXPECT_EQ(error_of_request("*x\r\n"), "Protocol error: invalid multibulk length");
  EXPECT_EQ(error_of_request("*2000000\r\n"), "Protocol error: invalid multibulk length");
  EXPECT_EQ(error_of_request("*1\r\n:1\r\n"), "Protocol error: expected '$', got ':'");
  EXPECT_EQ(error_of_request("*1\r\n$-1\r\n"), "Protocol error: invalid bulk length");
  EXPECT_EQ(error_of_request("*1\r\n$101\r\n"), "Protocol error: a command has at most 100 bytes");
  EXPECT_EQ(error_of_request("get \"a\"b\r\n"), "Protocol error: unbalanced quotes in request");
  EXPECT_EQ(error_of_request(Bytes(70'000, 'a')), "Protocol error: too big inline request");
}

TEST(Resp, RepliesHaveTheFormOfTheirProtocol) {
  const auto written = [](Protocol protocol) {
    Bytes out;
    Reply reply(out, protocol);
    reply.map(1);
    reply.real(1.5);
    reply.null();
    reply.error("ERR two\r\nlines");
    return out;
  };
  EXPECT_EQ(written(Protocol::resp2), "*2\r\n$3\r\n1.5\r\n$-1\r\n-ERR two  lines\r\n");
  EXPECT_EQ(written(Protocol::resp3), "%1\r\n,1.5\r\n_\r\n-ERR two  lines\r\n");
  const Bytes bytes = written(Protocol::resp3);
  BytesView cut = BytesView(bytes).substr(0, 11), whole = bytes;
  EXPECT_EQ(*take_value(cut), std::nullopt);
  EXPECT_EQ(take_value(whole).value()->elements[0].text, "1.5");
}

TEST(Resp, NumbersAreThoseOfRedis) {
  for (const BytesView text : {"", "+1", "01", "-0", " 1", "1 ", "1.0", "9223372036854775808"})
    EXPECT_FALSE(parse_integer(text)) << text;
  EXPECT_EQ(parse_integer("-9223372036854775808"), INT64_MIN);
  for (const BytesView text : {"", "nan", " 1", "1x", "+-1", "1e999"}) EXPECT_FALSE(parse_double(text)) << text;
  EXPECT_EQ(parse_double("+inf"), INFINITY);
  EXPECT_EQ(format_double(0.1), "0.10000000000000001");
  EXPECT_EQ(format_double(9007199254740992.0), "9007199254740992");
  EXPECT_EQ(add_decimals("0.1", "0.2"), "0.3");
  EXPECT_EQ(add_decimals("5.0e3", "2.0e2"), "5200");
  EXPECT_EQ(add_decimals("1", "-1.25"), "-0.25");
  EXPECT_EQ(add_decimals("-1", "1"), "0");
  EXPECT_EQ(add_decimals("1e21", "0"), "1000000000000000000000");
  EXPECT_EQ(add_decimals("1", "inf"), std::nullopt);
}

/// The values are those of Redis Cluster's specification.
TEST(Resp, SlotsFollowHashTags) {
  EXPECT_EQ(slot_of("123456789"), 0x31c3);
  EXPECT_EQ(slot_of("{user1000}.following"), slot_of("user1000"));
  EXPECT_EQ(slot_of("foo{{bar}}zap"), slot_of("{bar"));
  EXPECT_NE(slot_of("foo{}{bar}"), slot_of("bar"));
}

TEST(Resp, PatternsMatchAsGlobs) {
  for (const BytesView pattern : {"*", "h?llo", "h*o*", "h[ae]llo", "h[^a]llo", "h[f-a]llo", "\\hello"})
    EXPECT_TRUE(matches(pattern, "hello")) << pattern;
  for (const BytesView pattern : {"", "h?", "*l", "h[^e]llo", "hello?", "h\\*", "h["})
    EXPECT_FALSE(matches(pattern, "hello")) << pattern;
  EXPECT_FALSE(matches("a*a*a*a*a*a*a*a*a*a*a*a*a*a*a*a*b", Bytes(10'000, 'a')));
}

TEST(Resp, APatternCountsTheWorkOfItsRetries) {
  const uint64_t before = thread_work.counted;
  EXPECT_TRUE(matches("*" + Bytes(1000, 'a') + "b", Bytes(10'000, 'a') + "b"));
  EXPECT_GT(thread_work.counted - before, 100'000u);
}

}  // namespace
}  // namespace asterism::keys::resp
