#include "services/log/records/partitioner.h"

#include <gtest/gtest.h>

namespace asterism::kafka {
namespace partitioner_test {

TEST(Partitioner, ChoosesAsJavaClientsDo) {
  // The hashes that Kafka's own tests expect, without their sign.
  constexpr size_t many = size_t{1} << 31;
  EXPECT_EQ(partition_of("21", many), static_cast<uint32_t>(-973932308) & 0x7fffffff);
  EXPECT_EQ(partition_of("foobar", many), static_cast<uint32_t>(-790332482) & 0x7fffffff);
  EXPECT_EQ(partition_of("a-little-bit-long-string", many), static_cast<uint32_t>(-985981536) & 0x7fffffff);
  EXPECT_EQ(partition_of("abc", many), 479470107u);
  EXPECT_EQ(partition_of("abc", 10), 7u);
}

}  // namespace partitioner_test
}  // namespace asterism::kafka
