// Commands that wait for a key: who is served, in which order, and what ends the wait.
#include "services/keys/redis/test_nodes.h"

namespace asterism::keys::service_test {

TEST(RedisBlocking, ClientsOfOneNodeAreServedInTheOrderInWhichTheyBlocked) {
  Nodes nodes;
  std::vector<TestClient*> waiting;
  for (int i = 0; i < 5; ++i) waiting.push_back(&nodes.open(nodes.follower(1)));
  std::ranges::reverse(waiting);
  for (TestClient* client : waiting) client->block("blpop list 0");
  ASSERT_EQ(nodes.open(nodes.follower(2))("rpush list 0 1 2 3"), "4");
  for (size_t i = 0; i < 4; ++i) EXPECT_EQ(waiting[i]->next(), fmt::format("[list {}]", i));
  EXPECT_EQ(waiting[4]->next(5s), "silence");
}

TEST(RedisBlocking, OneElementGoesToOneOfTheClientsOfAllNodes) {
  Nodes nodes;
  std::vector<TestClient*> waiting;
  for (uint32_t i = 0; i < node_count; ++i) waiting.emplace_back(&nodes.open(i))->block("brpop list 0");
  TestClient& writer = nodes.open(0);
  for (const char* element : {"a", "b", "c"}) {
    writer(fmt::format("lpush list {}", element));
    std::vector<std::string> replies;
    for (TestClient* client : waiting) replies.push_back(client->next(1s));
    EXPECT_THAT(replies, testing::UnorderedElementsAre(fmt::format("[list {}]", element), "silence", "silence"));
  }
}

TEST(RedisBlocking, ATokenThatIsPassedOnReachesTheClientThatHasWaitedLongest) {
  Nodes nodes;
  TestClient &near = nodes.open(nodes.primary()), &far = nodes.open(nodes.follower());
  far.block("blpop token 0");
  near.send({"rpush token t", "blpop token 0"});
  EXPECT_EQ(far.next(), "[token t]");
  EXPECT_EQ(near.next(), "1");
  EXPECT_EQ(near.next(5s), "silence");
}

TEST(RedisBlocking, AClientOfADeadNodeIsOvertaken) {
  Nodes nodes;
  const uint32_t victim = nodes.follower();
  for (const char* line : {"blpop patient 0", "blpop hasty 0"}) nodes.open(victim).block(line);
  nodes.crash(victim);
  TestClient& client = nodes.open(nodes.primary());
  client.send({"rpush patient a", "blpop patient 0"});
  EXPECT_EQ(client.next(), "1");
  EXPECT_EQ(client.next(2s), "[patient a]");
  EXPECT_EQ(client.pipeline({"rpush hasty b", "blpop hasty 0.1"}), "1, [hasty b]");
}

TEST(RedisBlocking, AClientThatHasTimedOutOrLeftDelaysNobody) {
  Nodes nodes;
  EXPECT_EQ(nodes.open(nodes.follower(1))("blpop list 0.1"), "nil");
  TestClient& leaving = nodes.open(nodes.follower(2));
  leaving.block("blpop list 0");
  leaving.close();
  TestClient& client = nodes.open(nodes.primary());
  client.block("blpop list 0");
  EXPECT_EQ(nodes.open(nodes.follower(1))("rpush list a"), "1");
  EXPECT_EQ(client.next(300ms), "[list a]");
}

TEST(RedisBlocking, AWritersNextCommandRunsAfterTheClientsThatItHasWoken) {
  Nodes nodes;
  TestClient &mover = nodes.open(1), &popper = nodes.open(1), &writer = nodes.open(1);
  mover.block("blmove a b left left 0");
  popper.block("blpop b 0");
  EXPECT_EQ(writer("rpush a x"), "1");
  EXPECT_EQ(writer("exists a b"), "0");
  EXPECT_EQ(mover.next(), "x");
  EXPECT_EQ(popper.next(), "[b x]");
}

TEST(RedisBlocking, ATimeoutAnswersNilAndThePipelineGoesOn) {
  Nodes nodes;
  TestClient& client = nodes.open(nodes.follower());
  const Instant sent = nodes.simulation.now();
  EXPECT_EQ(client.pipeline({"incr a", "blpop list 1.5", "incr a"}), "1, nil, 2");
  EXPECT_GE(nodes.simulation.now() - sent, 1500ms);
  EXPECT_LT(nodes.simulation.now() - sent, 1800ms);
  EXPECT_EQ(client.pipeline({"rpush list x", "llen list"}), "1, 1");
}

TEST(RedisBlocking, AClientThatHasLeftPopsNothingAndItsLaterCommandsDoNotRun) {
  Nodes nodes;
  TestClient &leaving = nodes.open(1), &staying = nodes.open(1), &writer = nodes.open(2);
  leaving.send({"blpop list 0", "set later 1"});
  ASSERT_EQ(leaving.next(200ms), "silence");
  staying.block("blpop list 0");
  leaving.close();
  ASSERT_EQ(staying.next(200ms), "silence");
  writer("rpush list x");
  EXPECT_EQ(staying.next(), "[list x]");
  EXPECT_EQ(writer("get later"), "nil");
}

TEST(RedisBlocking, ADisconnectIsSeenBehindALongPipeline) {
  Nodes nodes;
  TestClient &leaving = nodes.open(1), &staying = nodes.open(1), &writer = nodes.open(2);
  for (TestClient* client : {&leaving, &staying}) {
    client->block("blpop list 0");
    client->send(std::vector(10, "append later " + std::string(300'000, 'x')));
  }
  leaving.close();
  ASSERT_EQ(staying.next(2s), "silence");
  writer("rpush list x");
  EXPECT_EQ(staying.next(), "[list x]");
  for (int count = 1; count <= 10; ++count) EXPECT_EQ(staying.next(), std::to_string(count * 300'000));
}

TEST(RedisBlocking, NothingWakesAClientButAValueOfItsTypeInItsDatabase) {
  Nodes nodes;
  TestClient &client = nodes.open(1), &writer = nodes.open(2);
  client.block("blpop other list 0");
  writer.pipeline({"multi", "rpush list gone", "del list", "exec", "set list text", "select 1", "rpush list x"});
  EXPECT_EQ(client.next(2s), "silence");
  EXPECT_EQ(writer("swapdb 0 1"), "OK");
  EXPECT_EQ(client.next(), "[list x]");

  client.block("blpop list 0");
  writer.pipeline({"select 0", "rpush draft y", "rename draft list"});
  EXPECT_EQ(client.next(), "[list y]");
}

TEST(RedisBlocking, AClientThatWaitsForAnotherTypeHoldsUpNobody) {
  Nodes nodes;
  TestClient &of_list = nodes.open(1), &of_scores = nodes.open(1), &of_group = nodes.open(1), &writer = nodes.open(2);
  of_list.block("blpop k 0");
  of_scores.block("bzpopmin k 0");
  writer("zadd k 1.5 x");
  EXPECT_EQ(of_scores.next(), "[k x 1.5]");
  writer("xgroup create k '' 0 mkstream");
  of_group.block("xreadgroup group '' ada block 0 streams k >");
  writer("xadd k 1-0 a b");
  EXPECT_EQ(of_group.next(), "[[k [[1-0 [a b]]]]]");
  EXPECT_EQ(of_list.next(1s), "silence");
}

TEST(RedisBlocking, AnEntryReachesEveryReaderAndOneConsumerOfEachGroup) {
  Nodes nodes;
  TestClient& writer = nodes.open(2);
  ASSERT_EQ(writer.pipeline({"xadd s 1-0 old 1", "xgroup create s g $", "xgroup create s h $"}), "1-0, OK, OK");
  std::vector<TestClient*> served;
  for (const char* line : {"xread block 0 streams s $", "xread block 0 streams s $",
                           "xreadgroup group g ada block 0 streams s >", "xreadgroup group h ada block 0 streams s >"})
    served.emplace_back(&nodes.open(1))->block(line);
  TestClient& second_of_group = nodes.open(1);
  second_of_group.block("xreadgroup group g bob block 0 streams s >");
  writer("xadd s 2-0 new 1");
  for (TestClient* client : served) EXPECT_EQ(client->next(), "[[s [[2-0 [new 1]]]]]");
  EXPECT_EQ(second_of_group.next(1s), "silence");
  writer("xgroup destroy s g");
  EXPECT_THAT(second_of_group.next(), StartsWith("-NOGROUP"));
}

TEST(RedisBlocking, ClientUnblockEndsTheWaitWithNilOrAnError) {
  Nodes nodes;
  TestClient &client = nodes.open(1), &other = nodes.open(1);
  const std::string unblock = "client unblock " + client("client id");
  EXPECT_EQ(other(unblock), "0");
  client.block("blpop list 0");
  EXPECT_EQ(other(unblock), "1");
  EXPECT_EQ(client.next(), "nil");
  client.block("blpop list 0");
  EXPECT_EQ(other(unblock + " error"), "1");
  EXPECT_THAT(client.next(), StartsWith("-UNBLOCKED"));
}

TEST(RedisBlocking, AClientWaitsOnWhileItsNodeIsCutOffAndWhenThePrimaryDies) {
  Nodes nodes;
  TestClient &client = nodes.open(nodes.follower(1)), &writer = nodes.open(nodes.follower(2));
  client.block("blpop list 0");
  nodes.cut_off(nodes.follower(1));
  ASSERT_EQ(writer("rpush list x"), "1");
  EXPECT_EQ(client.next(70s), "silence");
  nodes.heal();
  EXPECT_EQ(client.next(), "[list x]");

  TestClient &later = nodes.open(nodes.follower(1)), &later_writer = nodes.open(nodes.follower(2));
  later.block("blpop list 0");
  nodes.crash(nodes.primary());
  ASSERT_EQ(later_writer("rpush list y"), "1");
  EXPECT_EQ(later.next(), "[list y]");
}

}  // namespace asterism::keys::service_test
