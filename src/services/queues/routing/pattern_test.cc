#include "services/queues/routing/pattern.h"

#include <gtest/gtest.h>

namespace asterism::queues::pattern_test {

bool matches(BytesView pattern, BytesView name) { return Pattern::compile(pattern).value().matches(name); }

TEST(Pattern, MatchesAnywhereUnlessItIsAnchored) {
  EXPECT_TRUE(matches("", "orders"));
  EXPECT_TRUE(matches("der", "orders"));
  EXPECT_FALSE(matches("^der", "orders"));
  EXPECT_FALSE(Pattern().matches("orders"));
}

TEST(Pattern, MayBeginWithNegativeLookaheads) {
  EXPECT_TRUE(matches(R"(^(?!amq\.).*)", "amqp"));
  EXPECT_FALSE(matches(R"(^(?!amq\.).*)", "amq.gen-1"));
  const BytesView two = R"(^(?!(a|b)[)])(?!.*\.dlq$)\w)";
  EXPECT_TRUE(matches(two, "a.dlq.x"));
  for (const BytesView name : {"b)", "orders.dlq", "-a"}) EXPECT_FALSE(matches(two, name)) << name;
}

TEST(Pattern, RefusesWhatItCannotMatchInLinearTime) {
  for (const BytesView text : {"(", "^(?!a", "^(?!a)b|c", "a(?!b)", R"((a)\1)", "(a{1000}){1000}", "[ab]{999}c{999}"})
    EXPECT_FALSE(Pattern::compile(text)) << text;
  EXPECT_FALSE(Pattern::compile(Bytes(Pattern::bytes_max + 1, 'a')));
  EXPECT_FALSE(matches("^(a+)+$", Bytes(254, 'a') + "b"));
}

}  // namespace asterism::queues::pattern_test
