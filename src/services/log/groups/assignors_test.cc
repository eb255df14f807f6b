#include "services/log/groups/assignors.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <set>

namespace asterism::log {
namespace assignors_test {

TopicShape shape(uint64_t id, int32_t partitions) { return {{1, id}, partitions}; }

/// Makes the targets the previous assignment, and returns how many partitions changed their member.
size_t adopt(std::vector<Subscriber>& subscribers, const Targets& targets) {
  size_t moved = 0;
  for (size_t i = 0; i < subscribers.size(); ++i) {
    for (const GroupPartition& each : subscribers[i].previous) moved += !std::ranges::binary_search(targets[i], each);
    subscribers[i].previous = targets[i];
  }
  return moved;
}

TEST(Assignors, UniformMovesNoMoreThanANewMemberNeeds) {
  const std::vector<TopicShape> topics{shape(1, 7), shape(2, 40), shape(3, 13)};
  std::vector<Subscriber> subscribers;
  for (size_t count = 1; count <= 70; ++count) {
    subscribers.push_back({topics, {}});
    const Targets targets = assign_uniformly(subscribers);
    EXPECT_EQ(adopt(subscribers, targets), count == 1 ? 0 : 60 / count);
    for (const auto& target : targets) EXPECT_TRUE(target.size() == 60 / count || target.size() == 60 / count + 1);
  }
  for (; subscribers.size() > 1; subscribers.erase(subscribers.begin()))
    EXPECT_EQ(adopt(subscribers, assign_uniformly(subscribers)), 0u);
}

TEST(Assignors, UniformSpreadsEachTopic) {
  const std::vector<TopicShape> topics{shape(1, 4), shape(2, 4)};
  std::vector<Subscriber> subscribers{{topics, {}}};
  adopt(subscribers, assign_uniformly(subscribers));
  subscribers.push_back({topics, {}});
  EXPECT_EQ(std::ranges::count(assign_uniformly(subscribers)[1], topics[0].id, &GroupPartition::topic), 2);
}

TEST(Assignors, UniformIsCompleteBalancedAndSteadyWithAnySubscriptions) {
  for (uint32_t seed = 0; seed < 100; ++seed) {
    std::mt19937 random(seed);
    std::vector<Subscriber> subscribers(1 + random() % 8);
    for (int round = 0; round < 4; ++round) {
      std::set<GroupPartition> wanted;
      for (Subscriber& each : subscribers) each.topics.clear();
      for (uint64_t id = 1; id <= 5; ++id) {
        const TopicShape topic = shape(id, static_cast<int32_t>(1 + random() % 12));
        for (Subscriber& each : subscribers) {
          if (random() % 2 == 0) continue;
          each.topics.push_back(topic);
          for (int32_t index = 0; index < topic.partitions; ++index) wanted.insert({topic.id, index});
        }
      }
      const Targets targets = assign_uniformly(subscribers);
      for (size_t owner = 0; owner < targets.size(); ++owner)
        for (const GroupPartition& partition : targets[owner]) {
          ASSERT_EQ(wanted.erase(partition), 1u) << "seed " << seed;
          for (size_t other = 0; other < targets.size(); ++other) {
            const bool subscribes = std::ranges::count(subscribers[other].topics, partition.topic, &TopicShape::id) > 0;
            ASSERT_TRUE(subscribes ? targets[other].size() + 1 >= targets[owner].size() : other != owner)
                << "seed " << seed;
          }
        }
      ASSERT_TRUE(wanted.empty()) << "seed " << seed;
      adopt(subscribers, targets);
      ASSERT_EQ(assign_uniformly(subscribers), targets) << "seed " << seed;
    }
  }
}

TEST(Assignors, RangesOfEqualTopicsAreEqual) {
  const TopicShape a = shape(1, 3), b = shape(2, 3), c = shape(3, 1);
  const Targets expected{{{a.id, 0}, {a.id, 1}, {b.id, 0}, {b.id, 1}}, {{a.id, 2}, {b.id, 2}, {c.id, 0}}, {}};
  EXPECT_EQ(assign_ranges({{{a, b}, {}}, {{b, a, c}, {}}, {{c}, {}}}), expected);
}

}  // namespace assignors_test
}  // namespace asterism::log
