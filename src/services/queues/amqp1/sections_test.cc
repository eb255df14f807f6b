#include "services/queues/amqp1/sections.h"

#include <gtest/gtest.h>

namespace asterism::queues::amqp1::sections_test {

using namespace std::string_literals;

Value value_of(BytesView bytes) {
  ByteReader in(bytes);
  const Value value = Value::read(in);
  EXPECT_TRUE(in.at_end() && !in.failed());
  return value;
}

Bytes stored(const Arrived& arrived) {
  const Bytes properties = arrived.properties.encode();
  Message message = arrived.message;
  message.properties = properties;
  message.envelope = arrived.envelope;
  return message.encode();
}

TEST(Amqp1Values, HaveTheEncodingsOfTheStandard) {
  EXPECT_EQ(to_hex(make::list(Type::detach, {make::uint(1), make::flag(true)})), "005316c00402520141");
  EXPECT_EQ(to_hex(make::symbols({"a", "bc"})), "e00702a30161026263");
  EXPECT_EQ(value_of("\x54\xff").integer(), -1);
  EXPECT_EQ(value_of("\x52\xff").integer(), 255);
  EXPECT_EQ(value_of("\x43").count(), 0u);
  EXPECT_EQ(value_of("\0\xa3\x0e"s + "amqp:open:list\x45").type, Type::open);
  const Bytes large = make::list(Type::source, {make::string(Bytes(300, 'x')), make::symbols({"topic"})});
  EXPECT_EQ(value_of(large).items()[0].bytes()->size(), 300u);
  EXPECT_TRUE(value_of(large).items()[1].has_symbol("topic") && value_of(large).items()[2].is_null());
}

TEST(Amqp1Values, ACountAllocatesNoMoreThanTheBytesAllow) {
  EXPECT_EQ(value_of("\xd0\0\0\0\x05\xff\xff\xff\xff\x40"s).items().size(), 1u);
  EXPECT_LE(value_of("\xf0\0\0\0\x06\xff\xff\xff\xff\x40\x40"s).items().size(), 8192u);
}

TEST(Amqp1Frames, AreWholeOrMalformedOrNotYet) {
  Bytes bytes;
  Frame::append(bytes, 3, make::list(Type::transfer, {}), "payload");
  EXPECT_FALSE(Frame::decode(bytes.substr(0, bytes.size() - 1)).value());
  EXPECT_EQ(Frame::decode(bytes).value()->payload, "payload");
  EXPECT_FALSE(Frame::decode("\x7f\0\0\0\2\0\0\0"s));
  EXPECT_FALSE(Frame::decode("\0\0\0\x09\2\0\0\0\x40"s));
}

TEST(Amqp1Sections, TheBareMessageStaysAndOtherProtocolsSeeItsProperties) {
  const Bytes bare = make::list(Type::properties, {make::ulong(7), make::null(), make::string("orders")}) +
                     make::described(Type::application_properties, make::map({make::string("n"), "\x54\xfe"})) +
                     make::described(Type::amqp_value, make::string("text"));
  const Bytes payload =
      make::list(Type::header, {make::flag(true), make::ubyte(9), make::uint(500)}) +
      make::described(Type::message_annotations, make::map({make::symbol("x-opt-delivery-delay"), make::uint(2)})) +
      bare;
  const Arrived arrived = Arrived::decode(payload, {1000}).value();
  EXPECT_EQ(std::tuple(arrived.message.body, arrived.to, arrived.message.due_us), std::tuple("text", "orders", 3000));
  EXPECT_EQ(std::tuple(arrived.properties.message_id, arrived.properties.expiration, arrived.properties.priority),
            std::tuple("7", "500", 9u));
  EXPECT_EQ(arrived.properties.headers->find("n")->integer(), -2);
  const Bytes delivered = sections_of(stored(arrived), 2, true).value();
  EXPECT_TRUE(delivered.ends_with(bare));
  ByteReader in(delivered);
  EXPECT_EQ(Value::read(in).items()[4].count(), 2u);
}

TEST(Amqp1Sections, SeveralBodySectionsStayApartAndDisorderIsRefused) {
  const Bytes data = make::described(Type::data, make::binary("x")), header = make::list(Type::header, {});
  const Bytes twice = data + data;
  EXPECT_TRUE(sections_of(stored(Arrived::decode(twice, {}).value()), 0, false)->ends_with(twice));
  for (const Bytes& wrong : {data + header, header + header, data.substr(0, 4), make::string("bare")})
    EXPECT_FALSE(Arrived::decode(wrong, {}));
}

}  // namespace asterism::queues::amqp1::sections_test
