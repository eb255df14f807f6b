#include "engine/storage/recent_map.h"

#include <gtest/gtest.h>

#include <random>

namespace asterism {
namespace recent_map_test {

TEST(RecentMap, SaysWhatTheMapSays) {
  std::mt19937_64 random(7);
  InMemoryMap map;
  RecentMap recent(map);
  const auto some_key = [&] { return std::to_string(random() % (2 * RecentMap::entries_max)); };
  for (int i = 0; i < 100'000; ++i) {
    if (random() % 3 == 0) {
      std::vector<OrderedMap::Change> changes;
      for (uint64_t left = random() % 4; left > 0; --left) {
        const bool removed = random() % 3 == 0;
        changes.push_back({some_key(), removed ? std::nullopt : std::optional(Bytes(random() % 600, 'x'))});
      }
      ASSERT_TRUE(recent.apply(changes));
    }
    const Bytes key = some_key();
    ASSERT_EQ(*recent.get(key), *map.get(key)) << key;
  }
}

TEST(RecentMap, ForgetsWhenTheMapIsAnotherOne) {
  InMemoryMap map;
  RecentMap recent(map);
  EXPECT_EQ(*recent.get("a"), std::nullopt);
  ASSERT_TRUE(map.apply(std::vector<OrderedMap::Change>{{"a", "1"}}));
  EXPECT_EQ(*recent.get("a"), std::nullopt);
  recent.forget();
  EXPECT_EQ(*recent.get("a"), "1");
}

}  // namespace recent_map_test
}  // namespace asterism
