#include "services/files/names_leases.h"

#include <gtest/gtest.h>

#include <random>

namespace asterism {
namespace names_leases_test {

struct WatchedMap : InMemoryMap {
  Result<std::optional<Bytes>> get(BytesView key) const override {
    ++lookups;
    return InMemoryMap::get(key);
  }
  Status add(BytesView key, Bytes value) override {
    EXPECT_FALSE(InMemoryMap::get(key).value()) << "add() is for new keys";
    ++additions;
    return write(key, std::move(value));
  }

  mutable size_t lookups = 0;
  size_t additions = 0;
};

TEST(FileLeases, AFileWithoutALeaseCostsNoLookup) {
  WatchedMap map;
  FileLeases leases(map);
  ASSERT_TRUE(leases.put(2, {.writer = 7, .until = {1}}));
  ASSERT_TRUE(leases.put(2, {.writer = 7, .until = {2}}));
  ASSERT_TRUE(leases.put(3, {.writer = 8, .until = {2}}));
  ASSERT_TRUE(leases.remove(2));
  EXPECT_EQ(map.additions, 2u);

  map.lookups = 0;
  EXPECT_FALSE(leases.find(2).value());
  EXPECT_FALSE(leases.find(4).value());
  EXPECT_EQ(map.lookups, 0u);
}

TEST(FileLeases, FilesThatShareABucketKeepTheirOwnLeases) {
  WatchedMap map;
  FileLeases leases(map);
  std::map<uint64_t, uint64_t> writers;  // by files; 0: none
  std::mt19937_64 random(1);
  for (uint64_t writer = 1; writer < 2000; ++writer) {
    const uint64_t changed = 2 + random() % 6 * FileLeases::buckets / 2;
    const bool removes = random() % 2 == 0;
    ASSERT_TRUE(removes ? leases.remove(changed) : leases.put(changed, {.writer = writer, .until = {1}}));
    writers[changed] = removes ? 0 : writer;
    if (random() % 50 == 0) leases.forget();
    for (const auto& [file, expected] : writers) {
      const auto found = leases.find(file).value();
      ASSERT_EQ(found ? found->writer : 0, expected);
    }
  }
}

}  // namespace names_leases_test
}  // namespace asterism
