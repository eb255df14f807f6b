#include "engine/storage/staged_map.h"

#include <gtest/gtest.h>

#include "engine/runtime/sim/simulation.h"

namespace asterism::staged_map_test {

std::string scanned(const OrderedMap& map, BytesView from, BytesView to, size_t most = SIZE_MAX) {
  std::string pairs;
  EXPECT_TRUE(map.scan(from, to, [&](BytesView key, BytesView value) {
    pairs += fmt::format("{}={} ", key, value);
    return --most > 0;
  }));
  return pairs;
}

TEST(StagedMap, ReadsAsTheMapWillAfterItsChanges) {
  sim::SeededRandom random(1);
  const auto some_key = [&] { return Bytes(1, static_cast<char>('a' + random.below(12))); };
  InMemoryMap base, model;
  StagedMap staged(base);
  for (int step = 0; step < 5000; ++step) {
    OrderedMap::Change change{.key = some_key(), .value = {}};
    if (random.chance(0.6)) change.value = std::to_string(step);
    ASSERT_TRUE(staged.apply({&change, 1}) && model.apply({&change, 1}));
    const Bytes from = some_key(), to = some_key();
    const size_t most = 1 + random.below(8);
    ASSERT_EQ(staged.get(from).value(), model.get(from).value());
    ASSERT_EQ(scanned(staged, from, to, most), scanned(model, from, to, most));
    if (!random.chance(0.1)) continue;
    ASSERT_TRUE(base.apply(staged.take_changes()));
    ASSERT_EQ(scanned(base, "a", "z"), scanned(model, "a", "z"));
  }
}

TEST(StagedMap, DroppedChangesLeaveNothing) {
  InMemoryMap base;
  StagedMap staged(base);
  staged.stage("a").value = "1";
  staged.drop_changes();
  EXPECT_EQ(scanned(staged, "a", "z"), "");
  EXPECT_EQ(base.size(), 0U);
}

}  // namespace asterism::staged_map_test
