#include <gtest/gtest.h>

#include "services/log/topics.h"

namespace asterism::log {
namespace topics_replay_test {

TEST(TopicsReplay, RefusesEachCommandBelowItsLevel) {
  const std::pair<Bytes, FeatureLevel> commands[] = {{Topics::take_producer_ids(1), 5},
                                                     {Topics::reassign({}), 12},
                                                     {Topics::set_throttles(NodeId{1}, {{"rate", "1"}}), 12},
                                                     {Topics::raise_copies({}, 3), 18},
                                                     {Topics::keep_copies({}), 18},
                                                     {Topics::configure_group("g", {{"name", "value"}}), 18}};
  for (const auto& [command, first_level] : commands) {
    ClusterState cluster;
    Topics topics(cluster);
    const Bytes empty = topics.snapshot();
    ASSERT_TRUE(cluster.apply(1, ClusterState::raise_level_command(first_level - 1)));
    const Result<Bytes> refused = topics.apply(2, command);
    ASSERT_FALSE(refused) << to_hex(command);
    EXPECT_EQ(refused.error().code, ErrorCode::unsupported);
    EXPECT_EQ(refused.error().message, cluster.check_active(first_level).error().message);
    EXPECT_EQ(topics.snapshot(), empty);
    ASSERT_TRUE(cluster.apply(3, ClusterState::raise_level_command(first_level)));
    EXPECT_TRUE(topics.apply(4, command)) << to_hex(command);
  }
}

}  // namespace topics_replay_test
}  // namespace asterism::log
