#include "services/log/compaction/key_table.h"

#include <gtest/gtest.h>

namespace asterism::log {
namespace key_table_test {

TEST(KeyTable, OnlyTheLastRecordOfAKeyIsNotReplaced) {
  KeyTable table(100, 3000, 1 << 20, 7);
  const auto key = [](uint64_t offset) { return std::to_string(offset % 1000); };
  for (uint64_t offset = 100; offset < 3100; ++offset) ASSERT_TRUE(table.add(key(offset), offset));
  EXPECT_EQ(table.keys(), 1000u);
  for (uint64_t offset = 0; offset < 3100; ++offset) ASSERT_EQ(table.is_replaced(key(offset), offset), offset < 2100);
  EXPECT_FALSE(table.is_replaced("", 0));
}

TEST(KeyTable, AFullOneTakesOnlyTheKeysThatItHas) {
  KeyTable table(0, 1'000'000, 1600, 7);
  uint64_t offset = 0;
  while (table.add(std::to_string(offset), offset)) ++offset;
  EXPECT_EQ(offset, 84u);
  EXPECT_TRUE(table.add("3", offset));
  EXPECT_FALSE(table.add("3", uint64_t{1} << 32));
}

}  // namespace key_table_test
}  // namespace asterism::log
