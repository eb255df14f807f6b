#include "services/keys/store/record_cache.h"

#include <gtest/gtest.h>

#include <random>

namespace asterism::keys {
namespace {

class GetCountingMap final : public InMemoryMap {
 public:
  Result<std::optional<Bytes>> get(BytesView key) const override {
    ++gets;
    return InMemoryMap::get(key);
  }
  mutable size_t gets = 0;
};

Status put_record(OrderedMap& map, Bytes key, std::optional<Bytes> value) {
  const OrderedMap::Change change{std::move(key), std::move(value)};
  return map.apply({&change, 1});
}

TEST(RecordCache, AnswersAsTheMapsDoWhileTheRingWraps) {
  std::mt19937 random(7);
  RecordCache cache(64 << 10);
  std::array<GetCountingMap, 2> maps;
  std::array<CachedMap, 2> cached{CachedMap(maps[0], cache), CachedMap(maps[1], cache)};
  size_t reads = 0;
  for (int round = 0; round < 60'000; ++round) {
    const size_t which = random() % 2;
    const Bytes key = std::to_string(random() % (random() % 2 == 0 ? 20 : 2000));
    const size_t bytes = random() % (random() % 50 == 0 ? 2 * RecordCache::record_bytes_max : 100);
    if (random() % 3 == 0) {
      const auto value = random() % 5 == 0 ? std::nullopt : std::optional(Bytes(bytes, static_cast<char>(round)));
      ASSERT_TRUE(put_record(cached[which], key, value));
    } else {
      ++reads;
      ASSERT_EQ(*cached[which].get(key), *maps[which].InMemoryMap::get(key)) << round;
    }
  }
  EXPECT_LT(maps[0].gets + maps[1].gets, reads * 2 / 3);
  EXPECT_GT(maps[0].gets + maps[1].gets, reads / 10);
}

TEST(RecordCache, KeepsWhatFitsHoweverOftenItIsWritten) {
  RecordCache cache(1 << 20);
  GetCountingMap map;
  CachedMap cached(map, cache);
  for (int round = 0; round < 50'000; ++round)
    ASSERT_TRUE(put_record(cached, std::to_string(round % 2000), Bytes(100, 'v')));
  for (int key = 0; key < 2000; ++key) ASSERT_TRUE(cached.get(std::to_string(key)));
  EXPECT_LT(map.gets, 5u);
}

TEST(RecordCache, ForgetsAMapThatWasReplaced) {
  RecordCache cache(64 << 10);
  InMemoryMap map;
  CachedMap cached(map, cache);
  EXPECT_EQ(*cached.get("key"), std::nullopt);
  ASSERT_TRUE(put_record(map, "key", "new"));
  EXPECT_EQ(*cached.get("key"), std::nullopt);
  cached.forget();
  EXPECT_EQ(*cached.get("key"), "new");
}

}  // namespace
}  // namespace asterism::keys
