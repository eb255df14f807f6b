#include "services/queues/amqp/wire.h"

#include <gtest/gtest.h>

#include "services/queues/amqp/refusal.h"

namespace asterism::queues::amqp::wire_test {

using namespace std::string_literals;

const Bytes declaration =
    "\1\0\5\0\0\0\x0e"
    "\0\x32\0\x0a"
    "\0\0"
    "\2hi"
    "\x1a"
    "\0\0\0\0"
    "\xce"s;

TEST(AmqpWire, PacksTheBitsOfAMethod) {
  Bytes out;
  Method{.id = MethodId::queue_declare, .queue = "hi", .durable = true, .auto_delete = true, .no_wait = true}.append_to(
      out, 5);
  EXPECT_EQ(out, declaration);
  const Frame frame = **Frame::decode(declaration, frame_bytes_max);
  EXPECT_EQ(frame.channel, 5);
  const Method method = *Method::decode(frame.payload);
  EXPECT_EQ(method.queue, "hi");
  EXPECT_TRUE(method.durable && method.auto_delete && method.no_wait);
  EXPECT_FALSE(method.passive || method.exclusive);
}

TEST(AmqpWire, WaitsForTheRestOfAFrameWhereverItIsCut) {
  for (size_t size = 0; size < declaration.size(); ++size)
    EXPECT_FALSE(Frame::decode(BytesView(declaration).substr(0, size), frame_bytes_max).value()) << size;
}

TEST(AmqpWire, RefusesMalformedFramesAndMethods) {
  EXPECT_EQ(Frame::decode("GET / HTTP/1.1", frame_bytes_max).error().code, ErrorCode::corrupt);
  EXPECT_EQ(Frame::decode("\1\0\0\xff\xff\xff\xff\0"s, frame_bytes_max).error().code, ErrorCode::too_large);
  EXPECT_EQ(Frame::decode("\x08\0\0\0\0\0\0\0"s, frame_bytes_max).error().code, ErrorCode::corrupt);
  EXPECT_EQ(Method::decode("\0\x32\0\x63"s).error().code, ErrorCode::unsupported);
  EXPECT_EQ(Method::decode("\0\x32\0\x0a\0\0\2h"s).error().code, ErrorCode::corrupt);
}

TEST(AmqpWire, CutsABodyIntoFramesOfTheAgreedSize) {
  Bytes out;
  append_content(out, 1, "\0\0"s, Bytes(2 * (frame_bytes_least - Frame::overhead) + 1, 'x'), frame_bytes_least);
  std::vector<size_t> sizes;
  for (BytesView rest = out; !rest.empty(); rest.remove_prefix(sizes.back()))
    sizes.push_back((*Frame::decode(rest, frame_bytes_max))->size());
  EXPECT_EQ(sizes, (std::vector<size_t>{22, frame_bytes_least, frame_bytes_least, 9}));
}

TEST(AmqpWire, ARefusalFitsIntoAShortStringAsWholeCharacters) {
  std::string name = "x";
  for (int i = 0; i < 200; ++i) name += "é";
  const Refusal refusal(Error{ErrorCode::not_found, name});
  EXPECT_FALSE(refusal.closes_connection());
  EXPECT_EQ(refusal.text(), ("NOT_FOUND - " + name).substr(0, 255));
  EXPECT_TRUE(Refusal(Error{ErrorCode::timeout, ""}).closes_connection());
}

}  // namespace asterism::queues::amqp::wire_test
