#include "front/groups/splits.h"

#include <gtest/gtest.h>

#include "front/groups/group_set_format.h"
#include "front/groups/leader_spread.h"
#include "front/groups/stored_split.h"

namespace asterism::group_set::splits_test {

constexpr Splits sixteen{.roots = 16, .first_root = 0, .added_base = Splits::behind_nodes};

TEST(Splits, EachAddedGroupTakesHalfOfItsParentsPlacesAndNoOthers) {
  for (uint32_t child = sixteen.roots; child < sixteen.places(); ++child) {
    uint32_t moved = 0, stayed = 0;
    for (uint32_t place = 0; place < sixteen.places(); ++place) {
      const uint32_t before = sixteen.owner_of(place, child), after = sixteen.owner_of(place, child + 1);
      ASSERT_EQ(place % sixteen.modulus(sixteen.depth_of(after, child + 1)), after);
      ASSERT_TRUE(after == before || (after == child && before == sixteen.parent_of(child)));
      moved += after == child;
      stayed += after == sixteen.parent_of(child);
    }
    ASSERT_GT(moved, 0);
    ASSERT_EQ(moved, stayed);
    ASSERT_EQ(sixteen.index_of(sixteen.number_of(child)), child);
  }
  EXPECT_FALSE(sixteen.index_of(17));  // of node 1
  EXPECT_FALSE(Splits().index_of(0));
}

TEST(Splits, SmallClustersKeepTheirGroups) {
  for (const auto [nodes, count] : {std::pair(1, 16), {16, 16}, {17, 64}, {32, 64}, {33, 128}, {1000, 256}})
    EXPECT_EQ(sixteen.count_for(nodes), count) << nodes;
}

TEST(Splits, ANodeWithoutALeaderGetsOneFromTheBusiest) {
  const NodeId a{1}, b{2}, c{3}, d{4};
  const NodePlaces members{{a, {}}, {b, {}}, {c, {}}, {d, {}}};
  std::vector<GroupInfo> groups(5);
  std::vector<const GroupInfo*> all;
  for (GroupInfo& group : groups) {
    group.id = ShardId{all.size() + 1};
    group.replicas = {a, b, c};
    all.push_back(&group);
  }
  groups[0].assigned = true;
  groups[1].replicas = {b, c, a};
  const std::vector<GroupPlacement> placements = spread_leaders(all, members);
  ASSERT_EQ(placements.size(), 2);
  EXPECT_EQ(placements[0].id, ShardId{3});
  EXPECT_EQ(placements[0].replicas, (std::vector{c, b, a}));
  EXPECT_EQ(placements[1].replicas, (std::vector{d, b, c}));
}

/// Group 0 and its first child.
struct SplitEnds : testing::Test {
  struct End {
    explicit End(uint32_t number) : split(map, outbox, defects, sixteen, number) {}
    InMemoryMap map;
    Defects defects;
    StoredOutbox outbox{map, defects};
    StoredSplit split;

    std::map<Bytes, Bytes> records() const {
      std::map<Bytes, Bytes> all;
      const auto add = [&](BytesView key, BytesView value) { return all.emplace(key, value).second; };
      EXPECT_TRUE(map.scan("s", "t", add));
      EXPECT_TRUE(map.scan(make_key(KeyKind::timer), end_key(KeyKind::due), add));
      return all;
    }
  };

  void change(const Bytes& key, std::optional<Bytes> value) {
    ASSERT_TRUE(parent.split.write(key, std::move(value)));
    ASSERT_TRUE(parent.split.send_changes());
  }
  void deliver() {
    while (parent.outbox.targets().contains(added)) {
      Delivery delivery;
      ASSERT_TRUE(parent.outbox.read(added, delivery));
      const auto take = [&](BytesView command) { ASSERT_TRUE(child.split.receive(command)); };
      ASSERT_TRUE(parent.outbox.remove(added, child.outbox.receive(delivery, take).value()));
    }
  }
  /// `between` is called with the number of each step.
  void split(const std::function<void(int)>& between) {
    for (int step = 0; parent.split.copy_some().value() != StoredSplit::Progress::may_cut; ++step) {
      deliver();
      between(step);
      ASSERT_TRUE(parent.split.load());  // as after a restart
      ASSERT_TRUE(child.split.is_incomplete());
    }
    ASSERT_TRUE(parent.split.cut());
    deliver();
    EXPECT_EQ(parent.split.depth(), 1);
    EXPECT_EQ(child.split.depth(), 1);
    EXPECT_TRUE(child.records() == parent.records());
  }

  const uint32_t added = sixteen.number_of(16);
  End parent{0}, child{added};
};

TEST_F(SplitEnds, TheChildGetsWhatChangesOnEitherSideOfTheCopy) {
  for (int i = 0; i < 1000; ++i) change(fmt::format("s{:04}", i), Bytes(4000, 'a'));
  split([&](int step) {
    change(fmt::format("s{:04}", step * 37 % 1000), std::nullopt);
    change(fmt::format("s{:04}", 999 - step), std::to_string(step));
    change(fmt::format("s{:04}+", step), "new");
    change(make_key(KeyKind::due, {}, "timer"), std::to_string(step));
  });
  EXPECT_GT(child.records().size(), 900);
}

TEST_F(SplitEnds, WhatIsNotCopiedYetIsMeasured) {
  const auto left_bytes = [&] {
    StoredSplit::Measured measured;
    while (!measured.is_complete) EXPECT_TRUE(parent.split.measure_some(measured));
    return measured.bytes;
  };
  for (int i = 0; i < 1024; ++i) change(fmt::format("s{:04}", i), Bytes(1019, 'a'));
  EXPECT_EQ(left_bytes(), 1 << 20);
  split([&](int step) { EXPECT_EQ(left_bytes(), std::max(3 - step, 0) << 18); });
}

TEST_F(SplitEnds, TheCopyBeginsAnewWhenTheChildLagsTooFar) {
  for (const char* key : {"sa", "sb", "sc"}) change(key, "old");
  split([&](int step) {
    if (step != 0) return;
    for (char fill = 0; parent.split.is_copying(); ++fill) change("sa", Bytes(8 << 20, fill));
    EXPECT_LE(parent.outbox.lane_to(added)->bytes(), lane_bytes_max);
    change("sb", std::nullopt);
  });
  EXPECT_EQ(child.records().size(), 2);
}

}  // namespace asterism::group_set::splits_test
