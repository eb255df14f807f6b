#include "services/keys/zookeeper/watches.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "services/keys/zookeeper/limits.h"

namespace asterism::keys::zookeeper::watches_test {

using testing::ElementsAre;
using testing::IsEmpty;

TEST(ZooKeeperWatches, OneTimeWatchesFireOnceForTheirKindOfEvent) {
  Watches watches;
  watches.add(1, WatchKind::data, "/a");
  watches.add(2, WatchKind::children, "/a");
  EXPECT_THAT(watches.fire(EventType::created, "/a/b"), IsEmpty());
  EXPECT_THAT(watches.fire(EventType::data_changed, "/a"), ElementsAre(1));
  EXPECT_THAT(watches.fire(EventType::data_changed, "/a"), IsEmpty());
  EXPECT_THAT(watches.fire(EventType::children_changed, "/a"), ElementsAre(2));
  EXPECT_EQ(watches.size(), 0u);
}

TEST(ZooKeeperWatches, ADeletionIsOneEventForAllWatchesOfAClient) {
  Watches watches;
  watches.add(1, WatchKind::data, "/a");
  watches.add(1, WatchKind::children, "/a");
  EXPECT_THAT(watches.fire(EventType::deleted, "/a"), ElementsAre(1));
  EXPECT_FALSE(watches.has_any(1));
}

TEST(ZooKeeperWatches, PersistentOnesStayAndRecursiveOnesSeeDescendants) {
  Watches watches;
  watches.add(1, WatchKind::persistent, "/a");
  watches.add(2, WatchKind::recursive, "/a");
  watches.add(3, WatchKind::recursive, "/");
  EXPECT_THAT(watches.fire(EventType::deleted, "/a"), ElementsAre(1, 2, 3));
  EXPECT_THAT(watches.fire(EventType::children_changed, "/a"), ElementsAre(1));
  EXPECT_THAT(watches.fire(EventType::created, "/a/b/c"), ElementsAre(2, 3));
  EXPECT_THAT(watches.fire(EventType::created, "/ab"), ElementsAre(3));
}

TEST(ZooKeeperWatches, AreRemovedByType) {
  Watches watches;
  watches.add(1, WatchKind::data, "/a");
  watches.add(1, WatchKind::recursive, "/a");
  EXPECT_FALSE(watches.has(1, WatcherType::children, "/a"));
  EXPECT_FALSE(watches.has(2, WatcherType::any, "/a"));
  EXPECT_FALSE(watches.has(1, WatcherType{77}, "/a"));
  watches.remove(1, WatcherType::data, "/a");
  EXPECT_TRUE(watches.has(1, WatcherType::recursive, "/a"));
  watches.remove(1, WatcherType::any, "/a");
  EXPECT_EQ(watches.size(), 0u);
}

TEST(ZooKeeperWatches, AreBoundedForAConnectionAndForTheNode) {
  Watches watches;
  const auto fill = [&](Watches::Watcher watcher) {
    size_t added = 0;
    while (watches.add(watcher, WatchKind::data, fmt::format("/{:03839}", added))) ++added;
    return added * (3840 + watch_overhead_bytes);
  };
  const size_t connections = node_watch_bytes_max / connection_watch_bytes_max;
  for (size_t watcher = 0; watcher < connections; ++watcher) EXPECT_EQ(fill(watcher), connection_watch_bytes_max);
  EXPECT_EQ(fill(connections), 0u);
  watches.remove_all(0);
  EXPECT_EQ(fill(connections), connection_watch_bytes_max);
}

TEST(ZooKeeperWatchRemoval, GoesOnAfterAWatchHasFired) {
  Watches watches;
  for (const char* path : {"/a", "/b", "/c", "/d"}) ASSERT_TRUE(watches.add(1, WatchKind::data, path));
  ASSERT_TRUE(watches.add(2, WatchKind::data, "/b"));
  EXPECT_TRUE(watches.remove_some(1, 2));
  EXPECT_EQ(watches.fire(EventType::deleted, "/c").size(), 1U);
  EXPECT_FALSE(watches.remove_some(1, 1));
  EXPECT_FALSE(watches.has_any(1));
  EXPECT_TRUE(watches.has(2, WatcherType::data, "/b"));
  EXPECT_EQ(watches.size(), 1U);
}

}  // namespace asterism::keys::zookeeper::watches_test
