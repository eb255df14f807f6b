#include "node/open_restores.h"

#include <gtest/gtest.h>

namespace asterism {
namespace {

const OpenRestores::Resting resting_topic{.service = "log", .name = "orders"};

TEST(OpenRestores, ANameRestsUntilTheLastRestoreThatNamedItEnds) {
  OpenRestores restores;
  for (const char* id : {"first", "second"}) {
    ASSERT_TRUE(restores.apply(0, OpenRestores::begin(id, "{}")));
    ASSERT_TRUE(restores.apply(0, OpenRestores::put_to_rest(id, resting_topic)));
  }
  for (const char* id : {"first", "second"}) {
    EXPECT_TRUE(restores.is_resting(resting_topic));
    ASSERT_TRUE(restores.apply(0, OpenRestores::begin_ending(id)));
    ASSERT_TRUE(restores.apply(0, OpenRestores::end(id)));
  }
  EXPECT_FALSE(restores.is_resting(resting_topic));
  EXPECT_EQ(restores.snapshot(), "");
}

TEST(OpenRestores, AClaimEndsThoseThatOverlapForGood) {
  OpenRestores restores;
  const auto claim = [&](const char* id, const char* attempt, const char* scope) {
    return restores.apply(0, OpenRestores::begin(id, "{}", {.attempt = attempt, .scope = scope})).value();
  };
  EXPECT_EQ(claim("orders", "1", "log/orders/"), "");
  EXPECT_EQ(claim("old orders", "2", "log/orders_old/"), "");
  EXPECT_EQ(claim("keys", "3", "keys/"), "");
  EXPECT_NE(claim("topics", "4", "log/"), "");
  ASSERT_TRUE(restores.apply(0, OpenRestores::begin_ending("topics")));
  ASSERT_TRUE(restores.apply(0, OpenRestores::end("topics")));

  OpenRestores copy;
  ASSERT_TRUE(copy.restore(restores.snapshot()));
  EXPECT_FALSE(copy.check_claim("orders", "1"));
  EXPECT_FALSE(copy.check_claim("topics", "4"));
  EXPECT_FALSE(copy.apply(0, OpenRestores::advance("old orders", "{}", "2")));
  EXPECT_TRUE(copy.apply(0, OpenRestores::advance("keys", "{}", "3")));
}

TEST(OpenRestores, ARepeatedCommandEndsTheClaimOfTheFirst) {
  OpenRestores restores;
  for (const char* attempt : {"first", "second"})
    ASSERT_TRUE(restores.apply(0, OpenRestores::begin("id", "{}", {.attempt = attempt, .scope = ""})));
  EXPECT_FALSE(restores.check_claim("id", "first"));
  EXPECT_TRUE(restores.check_claim("id", "second"));
}

TEST(OpenRestores, ASnapshotKeepsAnEndingRestoreWhichPutsNothingMoreToRest) {
  OpenRestores original;
  ASSERT_TRUE(original.apply(0, OpenRestores::begin("id", "{}")));
  ASSERT_TRUE(original.apply(0, OpenRestores::put_to_rest("id", resting_topic)));
  ASSERT_TRUE(original.apply(0, OpenRestores::begin_ending("id")));
  OpenRestores copy;
  ASSERT_TRUE(copy.restore(original.snapshot()));
  EXPECT_EQ(copy.resting_names("id", "log"), std::vector<std::string>{"orders"});
  EXPECT_FALSE(copy.apply(0, OpenRestores::put_to_rest("id", {.service = "log", .name = "mails"})));
  ASSERT_TRUE(copy.apply(0, OpenRestores::begin("id", "{}")));
  EXPECT_FALSE(copy.apply(0, OpenRestores::end("id")));
}

}  // namespace
}  // namespace asterism
