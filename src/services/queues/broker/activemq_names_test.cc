#include "services/queues/broker/activemq_names.h"

#include <gtest/gtest.h>

namespace asterism::queues {

TEST(ActiveMqNames, OnlyWholeWordsAreWildcards) {
  EXPECT_TRUE(has_wildcard("a.*.c"));
  EXPECT_FALSE(has_wildcard("a*.b>"));
  EXPECT_EQ(binding_key_of("a>b..>"), "a>b..#");
}

TEST(ActiveMqNames, ACompositeHasNoEmptyParts) {
  EXPECT_EQ(parts_of_composite("a, b c ,, "), (std::vector<Bytes>{"a", "b c"}));
}

TEST(ActiveMqNames, AQueueNamesItsTopic) {
  EXPECT_EQ(as_qualified_queue("news::audit")->topic, "news");
  EXPECT_EQ(as_qualified_queue("news::audit")->queue, "audit");
  EXPECT_EQ(as_virtual_topic_queue("Consumer.A.VirtualTopic.X.Y")->topic, "VirtualTopic.X.Y");
  for (const BytesView plain : {"::a", "a::", "ID:host:1", "Consumer.VirtualTopic.X", "Consumer.A.B.VirtualTopic.X"})
    EXPECT_FALSE(as_qualified_queue(plain) || as_virtual_topic_queue(plain)) << plain;
}

}  // namespace asterism::queues
