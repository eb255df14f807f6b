#include "services/log/partitions/writer_fences.h"

#include <gtest/gtest.h>

namespace asterism::log {
namespace writer_fences_test {

using enum WriterFences::Verdict::Kind;

TEST(WriterFences, AConfirmationCountsOnlyInItsTerm) {
  WriterFences fences(7);
  const ShardId partition{1};
  const auto asked = fences.admit(partition, {1}, {"w", 5});
  EXPECT_EQ(asked.kind, unconfirmed);
  EXPECT_EQ(fences.admit(partition, {1}, {"w", 5, asked.round}).kind, admitted);
  EXPECT_EQ(fences.admit(partition, {1}, {"w", 5}).kind, admitted);
  EXPECT_EQ(fences.admit(ShardId{2}, {1}, {"w", 5, asked.round}).kind, unconfirmed);
  // A successor may have written in term 2, at another leader.
  EXPECT_EQ(fences.admit(partition, {3}, {"w", 5, asked.round}).kind, unconfirmed);
}

TEST(WriterFences, AConfirmedWriterIsFencedByItsSuccessorAlone) {
  WriterFences fences(7);
  const ShardId partition{1};
  const uint64_t round = fences.admit(partition, {1}, {"w", 5}).round;
  EXPECT_EQ(fences.admit(partition, {1}, {"other", 9, round}).kind, admitted);
  EXPECT_EQ(fences.admit(partition, {1}, {"w", 5, round}).kind, admitted);
  EXPECT_EQ(fences.admit(partition, {1}, {"w", 6, round}).kind, admitted);
  EXPECT_EQ(fences.admit(partition, {1}, {"w", 5, round}).kind, fenced);
}

TEST(WriterFences, AFullTableMakesAllConfirmAgain) {
  WriterFences fences(7);
  const ShardId partition{1};
  const uint64_t round = fences.admit(partition, {1}, {"w", 5}).round;
  for (size_t i = 0; i <= WriterFences::writers_max; ++i) fences.admit(partition, {1}, {std::to_string(i), 6, round});
  EXPECT_EQ(fences.admit(partition, {1}, {"0", 5, round}).kind, unconfirmed);
}

}  // namespace writer_fences_test
}  // namespace asterism::log
