#include <gmock/gmock.h>

#include "services/tables/cql/execute_test.h"

namespace asterism::cql::testing {
namespace warnings_test {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using Warnings = Fixture;

TEST_F(Warnings, OfBatchesOverSeveralPartitions) {
  run("CREATE TABLE t (k int PRIMARY KEY, v text)");
  const auto warnings = [&](std::string_view kind, int partitions, size_t bytes) {
    std::string text = fmt::format("BEGIN {} BATCH ", kind);
    for (int k = 0; k < partitions; ++k)
      text += fmt::format("INSERT INTO t (k, v) VALUES ({}, '{}');", k, std::string(bytes, 'x'));
    return execute(plan(text + " APPLY BATCH"), {}).warnings;
  };
  EXPECT_THAT(warnings("UNLOGGED", 10, 1), IsEmpty());
  EXPECT_THAT(warnings("UNLOGGED", 11, 1), ElementsAre(HasSubstr("covering 11 partitions")));
  EXPECT_THAT(warnings("", 11, 1), IsEmpty());
  EXPECT_THAT(warnings("", 1, 6000), IsEmpty());
  EXPECT_THAT(warnings("", 2, 3000), ElementsAre(HasSubstr("Batch for [ks.t] is of size")));
}

}  // namespace warnings_test
}  // namespace asterism::cql::testing
