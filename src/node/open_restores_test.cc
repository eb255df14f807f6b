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
