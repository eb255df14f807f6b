#include "engine/storage/deleted_ranges.h"

#include <gtest/gtest.h>

namespace asterism {
namespace {

Bytes numbered_key(uint64_t number) {
  Bytes key;
  ByteWriter(key).u64_be(number);
  return key;
}

uint64_t number_of_key(BytesView key) { return load_big_endian<uint64_t>(key.data()); }

/// Of a store with a record of 100 bytes under each number.
uint64_t hundred_for_each(BytesView from, BytesView to) { return (number_of_key(to) - number_of_key(from)) * 100; }

TEST(DeletedRanges, FindsDenseRunsAndLeavesWhatLiesBetweenThem) {
  DeletedRanges deleted;
  constexpr uint64_t count = 500'000, second = 100'000'000, slack = count / 50;
  for (const uint64_t first : {uint64_t{0}, second})
    for (uint64_t i = 0; i < count; ++i) deleted.note(numbered_key(first + i));
  ASSERT_TRUE(deleted.has_many());
  const auto ranges = deleted.take(hundred_for_each);
  ASSERT_EQ(ranges.size(), 2u);
  EXPECT_LT(number_of_key(ranges[0].first), slack);
  EXPECT_NEAR(number_of_key(ranges[0].last), count, slack);
  EXPECT_NEAR(number_of_key(ranges[1].first), second, slack);
  EXPECT_NEAR(number_of_key(ranges[1].last), second + count, slack);
  EXPECT_FALSE(deleted.has_many());
}

TEST(DeletedRanges, IgnoresDeletionsThatAreScattered) {
  DeletedRanges deleted;
  for (uint64_t i = 0; i < 100'000; ++i) deleted.note(numbered_key(i * 100));
  EXPECT_TRUE(deleted.take(hundred_for_each).empty());
}

}  // namespace
}  // namespace asterism
