#include "services/tables/replica/row_cache.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <map>

#include "engine/base/hash.h"
#include "engine/runtime/sim/seeded_random.h"

namespace asterism::tables {
namespace row_cache_test {

struct Cache : RowCache {
  Cache(uint64_t max_bytes, uint64_t& uses, uint32_t hashes = UINT32_MAX) : RowCache(max_bytes, uses), mask(hashes) {}
  Key at(BytesView key) const { return {key, static_cast<uint32_t>(xxh3(key)) & mask}; }
  std::optional<BytesView> find(BytesView key) { return RowCache::find(at(key)); }
  void put(BytesView key, BytesView value) { RowCache::put(at(key), value); }
  void erase(BytesView key) { RowCache::erase(at(key)); }

  uint32_t mask;  // few hashes: many keys share one
};

TEST(RowCache, KeepsValuesAndTheKnowledgeThatThereIsNone) {
  uint64_t uses = 0;
  Cache cache(1 << 16, uses);
  EXPECT_FALSE(cache.find("a"));
  cache.put("a", "1");
  cache.put("b", "");
  EXPECT_EQ(cache.find("a"), "1");
  EXPECT_EQ(cache.find("b"), "");
  cache.put("a", std::string(300, 'x'));
  EXPECT_EQ(cache.find("a"), std::string(300, 'x'));
  cache.erase("a");
  EXPECT_FALSE(cache.find("a"));
  cache.clear();
  EXPECT_FALSE(cache.find("b"));
  EXPECT_EQ(cache.bytes(), 0u);
}

TEST(RowCache, KeepsNothingWithoutRoomAndNoEntryThatTakesMostOfIt) {
  uint64_t uses = 0;
  Cache none(0, uses), small(1000, uses);
  none.put("a", "1");
  EXPECT_FALSE(none.find("a"));
  small.put("a", std::string(200, 'x'));
  EXPECT_FALSE(small.find("a"));
}

TEST(RowCache, NeverServesAnOldValueAndStaysWithinItsBound) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    sim::SeededRandom random(seed);
    uint64_t uses = 0;
    Cache cache(20'000, uses, seed % 2 == 0 ? 0x7f : UINT32_MAX);
    std::map<Bytes, Bytes> values;
    for (int step = 0; step < 5000; ++step) {
      const Bytes key = std::to_string(random.below(400));
      switch (random.below(10)) {
        case 0:
          cache.erase(key);
          values.erase(key);
          break;
        case 1:
        case 2:
        case 3: {
          const Bytes value(random.below(random.chance(0.01) ? 2000 : 150), static_cast<char>('a' + random.below(26)));
          cache.put(key, value);
          values[key] = value;
          break;
        }
        default:
          if (auto found = cache.find(key)) ASSERT_EQ(*found, values.at(key)) << seed;
      }
      if (random.chance(0.002) && cache.size() > 0) cache.forget_oldest();
      ASSERT_LE(cache.bytes(), 20'000u);
    }
    size_t held = 0;
    for (const auto& [key, value] : values) held += cache.find(key).has_value();
    EXPECT_EQ(held, cache.size());
    EXPECT_GT(held, 40u);
    while (cache.oldest_use() != UINT64_MAX) cache.forget_oldest();
    EXPECT_EQ(cache.size(), 0u);
  }
}

TEST(RowCache, BlocksComeAndGoWithoutEnd) {
  uint64_t uses = 0;
  Cache cache(2048, uses);  // blocks of 128 bytes: more of them than their numbers can tell apart
  for (int i = 0; i < 1'200'000; ++i) {
    const Bytes key = std::to_string(i);
    cache.put(key, Bytes(40, static_cast<char>(i)));
    cache.prefetch_entry(cache.at(key).hash);
    ASSERT_EQ(cache.find(key), Bytes(40, static_cast<char>(i)));
    if (i > 3) ASSERT_EQ(cache.find(std::to_string(i - 3)), Bytes(40, static_cast<char>(i - 3)));
  }
}

TEST(RowCache, WhatIsUsedStaysWhileOthersPass) {
  uint64_t uses = 0;
  Cache cache(1 << 20, uses);
  for (int i = 0; i < 1000; ++i) cache.put(fmt::format("hot {}", i), Bytes(100, 'h'));
  int hits = 0;
  for (int i = 0; i < 100'000; ++i) {
    cache.put(fmt::format("cold {}", i), Bytes(100, 'c'));
    const Bytes hot = fmt::format("hot {}", i % 1000);
    hits += cache.find(hot).has_value();
    cache.put(hot, Bytes(100, 'h'));
  }
  EXPECT_GT(hits, 99'000);
  EXPECT_FALSE(cache.find("cold 0"));
  EXPECT_TRUE(cache.find("cold 99999"));
}

}  // namespace row_cache_test
}  // namespace asterism::tables
