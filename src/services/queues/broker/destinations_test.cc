#include "services/queues/broker/destinations.h"

#include <gtest/gtest.h>

namespace asterism::queues::destinations_test {

using Kind = Destination::Kind;

/// "exchange|key", or "refused".
std::string parsed(BytesView address, Kind kind = Kind::queue) {
  const Result<Destination> found = Destination::parse(address, kind);
  return found ? found->exchange + "|" + found->key : "refused";
}

TEST(Destination, APrefixOutranksTheKindOfTheLink) {
  EXPECT_EQ(parsed("orders"), "|orders");
  EXPECT_EQ(parsed("orders", Kind::topic), "amq.topic|orders");
  EXPECT_EQ(parsed("queue://orders", Kind::topic), "|orders");
  EXPECT_EQ(parsed("/topic/a.b"), "amq.topic|a.b");
  EXPECT_EQ(parsed("/exchange/shop/a/b"), "shop|a/b");
  EXPECT_TRUE(Destination::parse("orders", Kind::either)->may_be_topic);
  EXPECT_FALSE(Destination::parse("/queue/orders", Kind::either)->may_be_topic);
}

TEST(Destination, OnlyTheFormsOfRabbitMqFourAreEscaped) {
  EXPECT_EQ(parsed("/queues/a%2Fb"), "|a/b");
  EXPECT_EQ(parsed("/queue/a%2Fb"), "|a%2Fb");
  EXPECT_TRUE(Destination::parse("/queues/a", Kind::queue)->must_exist);
}

TEST(Destination, ANameHasOneTo255Bytes) {
  EXPECT_EQ(parsed("/queue/"), "refused");
  EXPECT_EQ(parsed("/exchange//key"), "refused");
  EXPECT_NE(parsed(Bytes(255, 'x')), "refused");
  EXPECT_EQ(parsed(Bytes(256, 'x')), "refused");
}

TEST(Destination, ItsAddressNamesItAgain) {
  const Destination all[] = {{.key = "a%b"},
                             {.exchange = "amq.topic", .key = "a.#"},
                             {.exchange = "a/b", .key = "c%d"},
                             {.exchange = "amq.topic"}};
  for (const Destination& each : all)
    EXPECT_TRUE(Destination::parse(each.address(), Kind::either).value().is_same(each)) << each.address();
}

TEST(Destination, SubscriptionsOfDifferentClientsHaveDifferentQueues) {
  EXPECT_EQ(subscription_queue("client", "name"), "client.name");
  EXPECT_NE(subscription_queue("a.b", "c"), subscription_queue("a", "b.c"));
  EXPECT_NE(subscription_queue("", "a.b"), subscription_queue("a", "b"));
}

}  // namespace asterism::queues::destinations_test
