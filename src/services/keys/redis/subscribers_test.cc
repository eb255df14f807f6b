// Publish and subscribe across nodes.
#include "services/keys/redis/test_nodes.h"

namespace asterism::keys::service_test {

TEST(RedisSubscribers, AllNodesGetTheMessagesOfAllPublishersInOneOrder) {
  constexpr size_t each = 20;
  Nodes nodes;
  std::vector<TestClient*> subscribers, publishers;
  for (uint32_t i = 0; i < node_count; ++i) {
    ASSERT_EQ((*subscribers.emplace_back(&nodes.open(i)))("subscribe news"), "[subscribe news 1]");
    publishers.push_back(&nodes.open(i, i == 0 ? sharded_port : plain_port));
  }
  for (size_t number = 0; number < each; ++number)
    for (uint32_t i = 0; i < node_count; ++i) publishers[i]->send({fmt::format("publish news {}.{}", i, number)});
  std::set<std::string> seen;
  for (size_t number = 0; number < each * node_count; ++number) {
    const std::string message = subscribers[0]->next();
    ASSERT_TRUE(message.starts_with("[message news") && seen.insert(message).second) << message;
    ASSERT_EQ(subscribers[1]->next(), message);
    ASSERT_EQ(subscribers[2]->next(), message);
  }
  for (TestClient* publisher : publishers) EXPECT_EQ(publisher->next(), "3");
}

TEST(RedisSubscribers, PatternsMatchPlainChannelsAndShardedChannelsStandApart) {
  Nodes nodes;
  TestClient &client = nodes.open(1), &publisher = nodes.open(2);
  EXPECT_EQ(client.pipeline({"subscribe news", "psubscribe n*", "ssubscribe news", "subscribe news"}),
            "[subscribe news 1], [psubscribe n* 2], [ssubscribe news 1], [subscribe news 2]");
  EXPECT_EQ(publisher.pipeline({"publish news 1", "spublish news 2", "spublish notes 3", "publish notes 4"}),
            "2, 1, 0, 1");
  for (const char* message : {"[message news 1]", "[pmessage n* news 1]", "[smessage news 2]", "[pmessage n* notes 4]"})
    EXPECT_EQ(client.next(), message);
  EXPECT_EQ(client.pipeline({"punsubscribe", "punsubscribe"}), "[punsubscribe n* 1], [punsubscribe nil 1]");
  EXPECT_EQ(publisher("publish notes 5"), "0");
}

TEST(RedisSubscribers, OnlyResp3AllowsOtherCommandsWhileSubscribed) {
  Nodes nodes;
  TestClient &old = nodes.open(1), &modern = nodes.open(1);
  old("subscribe news");
  EXPECT_THAT(old("get a"), StartsWith("-ERR Can't execute 'get'"));
  EXPECT_EQ(old.pipeline({"ping x", "unsubscribe", "ping"}), "[pong x], [unsubscribe news 0], PONG");
  modern.pipeline({"hello 3", "subscribe news"});
  EXPECT_EQ(modern("incr a"), "1");
  old("publish news x");
  EXPECT_EQ(modern.take().type, resp::Value::Type::push);
}

TEST(RedisSubscribers, ALaterSubscriberGetsNoEarlierMessage) {
  Nodes nodes;
  const uint32_t lagging = nodes.follower();
  TestClient &early = nodes.open(lagging), &late = nodes.open(lagging), &publisher = nodes.open(nodes.primary());
  early("subscribe news");
  nodes.cut_off(lagging);
  ASSERT_EQ(publisher("publish news 1"), "1");
  late.block("subscribe news");
  nodes.heal();
  ASSERT_EQ(late.next(), "[subscribe news 1]");
  ASSERT_EQ(publisher("publish news 2"), "2");
  EXPECT_EQ(early.next(), "[message news 1]");
  EXPECT_EQ(late.next(), "[message news 2]");
}

TEST(RedisSubscribers, PubsubCountsAllNodesOnThePlainPortAndOneOnTheClustersPort) {
  Nodes nodes;
  nodes.open(1)("subscribe news");
  TestClient& leaving = nodes.open(2, sharded_port);
  leaving("subscribe news");
  TestClient& asker = nodes.open(0);
  EXPECT_EQ(asker("pubsub numsub news"), "[news 2]");
  EXPECT_EQ(nodes.open(1, sharded_port).pipeline({"pubsub numsub news", "pubsub channels n*"}), "[news 1], [news]");
  EXPECT_EQ(nodes.open(0, sharded_port)("pubsub channels"), "[]");
  leaving.close();
  EXPECT_TRUE(nodes.comes_to(asker, "pubsub numsub news", "[news 1]"));
}

TEST(RedisSubscribers, SubscriptionsOutliveTheirLeaseAndThePrimaryButNotTheirNode) {
  Nodes nodes;
  TestClient &staying = nodes.open(nodes.follower(1)), &publisher = nodes.open(nodes.follower(2));
  staying("subscribe news");
  nodes.open(nodes.primary())("subscribe news");
  nodes.simulation.run_for(3 * Machine::holder_lease);
  nodes.crash(nodes.primary());
  EXPECT_EQ(publisher("publish news 1"), "2");
  nodes.simulation.run_for(Machine::holder_lease + 1s);
  EXPECT_EQ(publisher("publish news 2"), "1");
  EXPECT_EQ(staying.next(), "[message news 1]");
  EXPECT_EQ(staying.next(), "[message news 2]");
}

TEST(RedisSubscribers, ANodeThatMayHaveMissedMessagesClosesItsSubscribers) {
  Nodes nodes;
  const uint32_t lost = nodes.follower();
  TestClient& client = nodes.open(lost);
  client("subscribe news");
  nodes.cut_off(lost);
  EXPECT_EQ(client.next(), "closed");
  nodes.heal();
  TestClient& again = nodes.open(lost);
  ASSERT_EQ(again("subscribe news"), "[subscribe news 1]");
  EXPECT_EQ(nodes.open(nodes.primary())("publish news x"), "1");
  EXPECT_EQ(again.next(), "[message news x]");
}

TEST(RedisTracking, WithNoloopAClientHearsOnlyOfTheWritesOfOthers) {
  Nodes nodes;
  TestClient &client = nodes.open(nodes.follower(1)), &other = nodes.open(nodes.follower(2));
  client("hello 3");
  ASSERT_EQ(client.pipeline({"client tracking on noloop", "get a", "set a 1", "get a"}), "OK, nil, OK, 1");
  EXPECT_EQ(client.next(1s), "silence");
  ASSERT_EQ(other("set a 2"), "OK");
  EXPECT_EQ(client.next(), "[invalidate [a]]");
  ASSERT_EQ(client.pipeline({"set a 3 px 50", "get a"}), "OK, 3");
  EXPECT_EQ(client.next(), "[invalidate [a]]");
}

TEST(RedisTracking, AnInvalidationComesBeforeTheNextReplyAtTheWritersNode) {
  Nodes nodes;
  TestClient &reader = nodes.open(nodes.follower()), &writer = nodes.open(nodes.follower());
  reader("hello 3");
  ASSERT_EQ(reader.pipeline({"client tracking on", "get a"}), "OK, nil");
  const Instant began = nodes.simulation.now();
  ASSERT_EQ(writer.pipeline({"set a 1", "setnx a 2"}), "OK, 0");
  EXPECT_EQ(reader("ping"), "[invalidate [a]]");
  EXPECT_LT(nodes.simulation.now() - began, 500ms);
}

TEST(RedisTracking, WhatIsReadOfAShardIsInvalidatedAtOnce) {
  Nodes nodes;
  TestClient& client = nodes.open_stale(0, sharded_port);
  client("hello 3");
  ASSERT_EQ(client.pipeline({"client tracking on", "get a"}), "OK, nil");
  EXPECT_EQ(client.next(), "[invalidate [a]]");
}

TEST(RedisSubscribers, AScriptOrTransactionOfAShardPublishesOnlyIfItCommits) {
  Nodes nodes;
  TestClient &client = nodes.open(1), &publisher = nodes.open_stale(2, sharded_port);
  client("subscribe news");
  EXPECT_EQ(publisher("eval \"return redis.call('publish', 'news', 1)\" 1 a"), "0");
  EXPECT_EQ(client.next(), "[message news 1]");
  publisher.pipeline({"multi", "publish news 2", "get " + std::string(key_bytes_max + 1, 'k')});
  EXPECT_THAT(publisher("exec"), HasSubstr("a key has at most"));
  EXPECT_EQ(client.next(2s), "silence");
}

}  // namespace asterism::keys::service_test
