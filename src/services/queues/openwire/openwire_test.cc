#include <gtest/gtest.h>
#include <zlib.h>

#include "services/queues/amqp1/sections.h"
#include "services/queues/limits.h"
#include "services/queues/openwire/dispatched.h"
#include "services/queues/openwire/test_commands.h"
#include "services/queues/openwire/translation.h"

namespace asterism::queues::openwire {
namespace {

using namespace std::string_literals;

Bytes length_of(size_t size) {
  Bytes bytes;
  Writer(bytes).u32_be(static_cast<uint32_t>(size));
  return bytes;
}

Bytes deflated(BytesView plain) {
  uLongf size = compressBound(plain.size());
  Bytes packed(size, '\0');
  EXPECT_EQ(compress(reinterpret_cast<Bytef*>(packed.data()), &size, reinterpret_cast<const Bytef*>(plain.data()),
                     plain.size()),
            Z_OK);
  return packed.substr(0, size);
}

Result<Bytes> stored_body(Type type, BytesView compressed) {
  TRY(const Arrived arrived, Arrived::from({.type = type, .is_compressed = true, .content = compressed}, {}));
  return arrived.body;
}

Result<Arrived> arrived_with(BytesView name, Field value) {
  FieldTable table;
  table.set(name, std::move(value));
  return Arrived::from({.timestamp_ms = 1000, .expiration_ms = 1500, .properties = encode_map(table)}, {});
}

TEST(OpenWire, JavasTextsBecomeUtf8AndBack) {
  const Bytes java = "a\xC0\x80\xC3\xBC\xED\xA0\xBD\xED\xB8\x80", standard = "a\0\xC3\xBC\xF0\x9F\x98\x80"s;
  EXPECT_EQ(from_java_utf(java), standard);
  EXPECT_EQ(to_java_utf(standard), java);
  const Bytes lone_surrogate = "\xED\xA0\xBDx\xF0\x9F";
  EXPECT_EQ(to_java_utf(from_java_utf(lone_surrogate)), lone_surrogate);
}

TEST(OpenWire, PropertiesKeepTheirTypesAndAreBounded) {
  const FieldTable table{{{"short", {.type = 's', .content = "\xFF\xFE"}},
                          {"null", {}},
                          {"list", Field::of_array({Field::of_text("x"), Field::of_real(1.5)})}}};
  const Bytes encoded = encode_map(table);
  EXPECT_EQ(decode_map(encoded)->encode(), table.encode());
  for (size_t size = 0; size < encoded.size(); ++size) EXPECT_FALSE(decode_map(encoded.substr(0, size))) << size;
  EXPECT_EQ(decode_map(length_of(INT32_MAX)).error().code, ErrorCode::corrupt);
  Field nested;
  for (int depth = 0; depth < 17; ++depth) nested = Field::of_array({nested});
  EXPECT_EQ(decode_map(encode_map({{{"deep", nested}}})).error().code, ErrorCode::too_large);
}

TEST(OpenWire, AMessageLeavesAsItArrived) {
  const Bytes properties = encode_map({{{"count", Field::of_integer(3)}}});
  const JmsMessage sent{.type = Type::map_message,
                        .id = {.key = test_key(9), .text = "ID:c:1:2:9"},
                        .reply_to = {.type = Type::temporary_queue, .name = "ID:c:1"},
                        .group = "g",
                        .correlation_id = Bytes(300, 'c'),
                        .jms_type = "order",
                        .group_sequence = 4,
                        .is_persistent = true,
                        .is_compressed = true,
                        .priority = 7,
                        .timestamp_ms = 1234,
                        .expiration_ms = 5678,
                        .content = "opaque",
                        .properties = properties};
  const Bytes frame = frame_of(sent);
  const Arrived arrived = Arrived::from(std::get<JmsMessage>(Command::decode({.bytes = frame})->body), {}).value();
  const Bytes stored_properties = arrived.properties.encode();
  Message stored = arrived.message();
  stored.properties = stored_properties;
  Leaving leaving;
  ASSERT_TRUE(leaving.read(stored));
  EXPECT_EQ(frame_of(leaving.message), frame);
  EXPECT_EQ(to_hex(arrived.envelope), "4f190101017b01000449443a63000000000000000200000000000000010000000000000009");
}

TEST(OpenWire, CompressedTextsAndBytesAreInflatedWithinTheLimit) {
  EXPECT_EQ(stored_body(Type::text_message, deflated(length_of(2) + "hi")), "hi");
  EXPECT_EQ(stored_body(Type::bytes_message, length_of(2) + deflated("hi and slack")), "hi");
  EXPECT_EQ(stored_body(Type::bytes_message, length_of(3) + deflated("hi")).error().code, ErrorCode::corrupt);
  EXPECT_EQ(stored_body(Type::text_message, deflated(length_of(body_bytes_max + 1))).error().code,
            ErrorCode::too_large);
}

TEST(OpenWire, ADelayDoesNotUseUpTheTimeToLive) {
  const Arrived delayed = arrived_with("AMQ_SCHEDULED_DELAY", Field::of_text("2000")).value();
  EXPECT_EQ(delayed.due_us, 2'000'000);
  EXPECT_EQ(delayed.properties.expiration, "2500");
  EXPECT_EQ(delayed.properties.headers->find("AMQ_SCHEDULED_DELAY"), nullptr);
  EXPECT_EQ(arrived_with("AMQ_SCHEDULED_DELAY", Field::of_integer(INT64_MAX)).error().code,
            ErrorCode::invalid_argument);
  EXPECT_EQ(arrived_with("AMQ_SCHEDULED_CRON", Field::of_text("0 * * * *")).error().code, ErrorCode::unsupported);
}

TEST(OpenWire, AMapMessageOfAmqp1KeepsItsTypesItsReplyToAndItsExpiration) {
  namespace make = amqp1::make;
  std::vector<Bytes> fields(10, make::null());
  fields[4] = make::string("topic://answers");
  fields[8] = make::timestamp(61'000);
  fields[9] = make::timestamp(1000);
  const Bytes sections =
      make::list(amqp1::Type::properties, fields) +
      make::described(amqp1::Type::amqp_value, make::map({make::string("n"), make::fixed(0x54, "\xfe")}));
  amqp1::Arrived arrived = amqp1::Arrived::decode(sections, {40'000'000}).value();
  const Bytes properties = arrived.properties.encode();
  arrived.message.properties = properties;
  arrived.message.envelope = arrived.envelope;
  Leaving leaving;
  ASSERT_TRUE(leaving.read(arrived.message));
  EXPECT_EQ(leaving.message.type, Type::map_message);
  EXPECT_EQ(to_hex(*leaving.message.content), "0000000100016e05fffffffe");
  EXPECT_EQ(address_of(leaving.message.reply_to), "/topic/answers");
  EXPECT_EQ(leaving.message.expiration_ms, 61'000);
}

TEST(OpenWire, AReplyToThatAClientCouldNotReadIsLeftOut) {
  for (const BytesView address : {"", " ", "/topic/", "a?b", "a,queue://"})
    EXPECT_EQ(destination_at(address).type, Type::null);
  EXPECT_EQ(address_of(destination_at("/exchange/e/key")), "/exchange/e/key");
}

TEST(OpenWire, AnAcknowledgementMatchesNoMessageThatItsClientHasNotCounted) {
  using Sequences = std::vector<int64_t>;
  Dispatched dispatched;
  for (int64_t sequence = 1; sequence <= 4; ++sequence) dispatched.add(sequence, {.key = test_key(sequence)});
  const auto matched = [&](int64_t first, int64_t last, int32_t count) {
    const Dispatched::Match match =
        dispatched.match({.first = test_key(first), .last = test_key(last), .count = count});
    return std::pair(match.sequences, match.is_complete);
  };
  EXPECT_EQ(matched(2, 4, 3), std::pair(Sequences{2, 3, 4}, true));
  EXPECT_EQ(matched(2, 4, 5), std::pair(Sequences{2, 3, 4}, false));
  EXPECT_EQ(matched(1, 4, 2), std::pair(Sequences{1, 4}, false));
  EXPECT_EQ(matched(3, 1, 3), std::pair(Sequences{3, 1}, false));
  EXPECT_EQ(matched(9, 3, 3), std::pair(Sequences{3}, false));
  EXPECT_EQ(matched(8, 9, 2), std::pair(Sequences{}, false));

  dispatched.note_seen(test_key(2));
  dispatched.take(1);
  EXPECT_EQ(dispatched.prefetched(), 2);
  dispatched.take(4);
  EXPECT_EQ(dispatched.prefetched(), 1);
}

}  // namespace
}  // namespace asterism::queues::openwire
