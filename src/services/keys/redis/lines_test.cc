#include "services/keys/redis/lines.h"

#include <gtest/gtest.h>

namespace asterism::keys {

TEST(BlockedLines, APrecedenceGoesToTheFirstOfEachLineOfItsSubject) {
  Lines lines;
  WaitQueue news;
  Lines::Place first(lines, news), second(lines, news), other_line(lines, news);
  Lines::Place longer_subject(lines, news), other_group(lines, news);
  first.join(0, "key", "list");
  second.join(0, "key", "list");
  other_line.join(0, "key", "zset");
  longer_subject.join(0, "keyl", "ist");
  other_group.join(1, "key", "list");
  OneShot<void> served;
  const Precedence precedence = std::make_shared<OneShot<void>::Sender>(served.sender());
  lines.give(0, "key", precedence);
  lines.give(0, "key", precedence);
  EXPECT_EQ(first.precedences.size(), 1);
  EXPECT_EQ(other_line.precedences.size(), 1);
  for (const Lines::Place* place : {&second, &longer_subject, &other_group}) EXPECT_TRUE(place->precedences.empty());
}

TEST(BlockedLines, APlaceThatLeavesPassesItsPrecedenceOnAndTheLastReleasesIt) {
  Lines lines;
  WaitQueue news;
  std::array<std::optional<Lines::Place>, 3> places;
  for (std::optional<Lines::Place>& place : places) {
    place.emplace(lines, news).join(0, "key", "");
    place->join(0, "key", "");
  }
  OneShot<void> served;
  const Precedence precedence = std::make_shared<OneShot<void>::Sender>(served.sender());
  lines.give(0, "key", precedence);
  places[1].reset();
  EXPECT_TRUE(places[2]->precedences.empty());
  places[0].reset();
  EXPECT_EQ(places[2]->precedences.size(), 1);
  places[2].reset();
  EXPECT_EQ(precedence.use_count(), 1);
  EXPECT_TRUE(lines.empty());
}

}  // namespace asterism::keys
