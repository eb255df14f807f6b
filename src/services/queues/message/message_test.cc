#include "services/queues/message/message.h"

#include <gtest/gtest.h>

namespace asterism::queues::message_test {

using namespace std::string_literals;

TEST(FieldTable, ReadsRabbitMqsTypes) {
  const Bytes bytes =
      "\1at\1"
      "\1bb\xff"
      "\1cB\xff"
      "\1ds\xff\xfe"
      "\1eI\0\0\1\0"s
      "\1fD\2\0\0\1\x3a"s
      "\1gV"
      "\1hS\0\0\0\2hi"s;
  const Result<FieldTable> table = FieldTable::decode(bytes);
  ASSERT_TRUE(table);
  EXPECT_EQ(table->find("a")->flag(), true);
  EXPECT_EQ(table->find("b")->integer(), -1);
  EXPECT_EQ(table->find("c")->integer(), 255);
  EXPECT_EQ(table->find("d")->integer(), -2);
  EXPECT_EQ(*table->find("e"), Field::of_integer(256));
  EXPECT_EQ(table->find("f")->real(), 3.14);
  EXPECT_TRUE(table->find("g")->is_void());
  EXPECT_EQ(table->text("h"), "hi");
  EXPECT_EQ(table->encode(), bytes);
}

TEST(FieldTable, RefusesWhatIsCutOrUnknownOrTooDeep) {
  EXPECT_FALSE(FieldTable::decode("\1aS\0\0\0\3hi"s));
  EXPECT_FALSE(FieldTable::decode("\1a?"));
  EXPECT_FALSE(FieldTable::decode("\5a"));
  FieldTable table;
  for (size_t depth = 1; depth <= FieldTable::depth_max; ++depth) {
    EXPECT_TRUE(FieldTable::decode(table.encode())) << depth;
    table = {{{"in", table.as_field()}}};
  }
  EXPECT_FALSE(FieldTable::decode(table.encode()));
}

TEST(Properties, HaveTheEncodingOfAContentHeader) {
  const Properties properties{.content_type = "a/b", .delivery_mode = 2, .timestamp = 7, .app_id = ""};
  const Bytes encoded = "\x90\x48\3a/b\2\0\0\0\0\0\0\0\7\0"s;
  EXPECT_EQ(properties.encode(), encoded);
  EXPECT_EQ(Properties::decode(encoded)->encode(), encoded);
  EXPECT_FALSE(Properties::decode(encoded + "x"));
  EXPECT_FALSE(Properties::decode(encoded.substr(0, 6)));
}

TEST(Properties, AnExpirationIsANumberOfMilliseconds) {
  EXPECT_EQ(Properties{.expiration = "0"}.ttl_ms(), 0u);
  EXPECT_EQ(Properties{}.ttl_ms().value(), std::nullopt);
  for (const char* wrong : {"", "-1", "1.5", "1s", "315360000001"})
    EXPECT_FALSE(Properties{.expiration = wrong}.ttl_ms()) << wrong;
}

TEST(Properties, CopiesAddAtMostAThousandRoutingKeys) {
  const auto with_copies = [](size_t count) {
    return Properties{.headers = FieldTable{{{"CC", Field::of_array(std::vector(count, Field::of_text("copy")))}}}};
  };
  EXPECT_EQ(with_copies(999).routing_keys("key")->size(), 1000u);
  EXPECT_EQ(with_copies(1000).routing_keys("key").error().code, ErrorCode::too_large);
}

TEST(Message, KeepsItsStoredEncoding) {
  const Message message{
      .exchange = "e", .routing_key = "k", .properties = "pp", .body = "body", .priority = 3, .ttl_ms = 0};
  const Bytes stored = "\3\0\1\1e\1k\2pp\4body"s;
  EXPECT_EQ(message.encode(), stored);
  const Bytes with_version_2 = stored + "\6\2\1g\1d\2Se";
  const Message later = Message::decode(with_version_2).value();
  EXPECT_EQ(std::tuple(later.due_us, later.earlier_deliveries, later.group, later.deduplication_id, later.envelope),
            std::tuple(5, 2u, "g", "d", "Se"));
  EXPECT_EQ(later.encode(), with_version_2);
  const Bytes with_large_body = with_version_2 + "\0\7\3"s;
  const Message large = Message::decode(with_large_body).value();
  EXPECT_EQ(std::pair(large.large_body_bytes, large.large_body_id), std::pair(7UL, 3UL));
  EXPECT_EQ(Message::decode(with_large_body + "of a later version")->encode(), with_large_body);
}

FieldTable death_at(const Properties& properties, size_t index) {
  return FieldTable::in(properties.headers->find("x-death")->items().at(index));
}

TEST(Death, IsCountedForEachQueueAndReasonWithTheLatestFirst) {
  const Message message{.exchange = "shop", .routing_key = "order"};
  Properties properties{.expiration = "50"};
  note_death(message, {.queue = "work", .reason = "rejected", .time_s = 5}, properties);
  note_death(message, {.queue = "wait", .reason = "expired"}, properties);
  note_death(message, {.queue = "work", .reason = "rejected", .time_s = 9}, properties);
  EXPECT_EQ(properties.expiration, std::nullopt);
  const FieldTable latest = death_at(properties, 0);
  EXPECT_EQ(latest.find("count")->integer(), 2);
  EXPECT_EQ(latest.find("time")->integer(), 5);
  EXPECT_EQ(latest.text("original-expiration"), "50");
  EXPECT_EQ(latest.find("routing-keys")->items().at(0).text(), "order");
  EXPECT_EQ(death_at(properties, 1).text("queue"), "wait");
  EXPECT_EQ(properties.headers->text("x-first-death-exchange"), "shop");
}

TEST(Death, CirclesOnlyWithoutARejection) {
  Properties properties;
  note_death({}, {.queue = "a", .reason = "expired"}, properties);
  note_death({}, {.queue = "b", .reason = "maxlen"}, properties);
  EXPECT_TRUE(would_circle(properties, "a"));
  EXPECT_FALSE(would_circle(properties, "c"));
  note_death({}, {.queue = "c", .reason = "rejected"}, properties);
  note_death({}, {.queue = "d", .reason = "expired"}, properties);
  EXPECT_FALSE(would_circle(properties, "a"));
  EXPECT_TRUE(would_circle(properties, "d"));
}

}  // namespace asterism::queues::message_test
