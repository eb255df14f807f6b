#include "services/tables/feed/table_feeds.h"

#include <gtest/gtest.h>

namespace asterism::tables {
namespace table_feeds_test {

TEST(TableFeeds, AStoredCdcOptionTakesEffectWhenAllNodesAgreeOnIt) {
  Table table;
  EXPECT_FALSE(wants_cdc(table, stored_cdc_feature_level));
  table.options["cdc"] = "true";
  EXPECT_FALSE(wants_cdc(table, floor_feature_level));
  EXPECT_TRUE(wants_cdc(table, stored_cdc_feature_level));
  for (const char* value : {"true", "false"}) {
    table.options["cdc"] = table.options[std::string(cdc_feed_option)] = value;
    for (const FeatureLevel level : {floor_feature_level, stored_cdc_feature_level})
      EXPECT_EQ(wants_cdc(table, level), value == std::string_view("true"));
  }
}

}  // namespace table_feeds_test
}  // namespace asterism::tables
