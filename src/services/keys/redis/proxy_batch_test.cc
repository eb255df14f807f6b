// The sharded port: any node serves all slots.
#include "services/keys/redis/proxy_batch.h"

#include "services/keys/redis/test_nodes.h"

namespace asterism::keys::service_test {

TEST(RedisProxy, EveryNodeServesTheKeysOfTheClustersPortAsAStandaloneServer) {
  Nodes nodes;
  for (uint32_t i = 0; i < node_count; ++i) {
    TestClient& client = nodes.open(i, proxied_port);
    for (const std::string key : {"a", "b", "c"}) EXPECT_EQ(client("incr " + key), std::to_string(i + 1));
    EXPECT_THAT(client("info"), testing::AllOf(HasSubstr("redis_mode:standalone"), HasSubstr("cluster_enabled:0"),
                                               HasSubstr("db0:keys=3,")));
    EXPECT_EQ(client("cluster slots"), "-ERR This instance has cluster support disabled");
  }
  EXPECT_EQ(nodes.open(0)("dbsize"), "0");
  EXPECT_TRUE(nodes.comes_to(nodes.open_stale(0, sharded_port), "get b", "3"));
}

TEST(RedisProxy, SplitsCommandsAndJoinsTheirReplies) {
  Nodes nodes;
  TestClient& client = nodes.open(0, proxied_port);
  EXPECT_EQ(client("mset a 0 b 2 {a}x 3 a 1 c 4"), "OK");
  EXPECT_EQ(client("mget c a none {a}x b a"), "[4 1 nil 3 2 1]");
  EXPECT_EQ(client.pipeline({"exists a a b none", "touch a b", "del a a b none", "unlink c {a}x", "dbsize"}),
            "3, 2, 2, 2, 0");
  EXPECT_EQ(client.pipeline({"set a 1", "mset a 2 b", "mget a b"}),
            "OK, -ERR wrong number of arguments for 'mset' command, [1 nil]");
  std::vector<BytesView> many(ProxyBatch::split_keys_max + 1, "a");
  many[0] = "exists";
  many[1] = "b";
  Bytes bytes;
  resp::write_request(many, bytes);
  many.push_back("a");
  resp::write_request(many, bytes);
  ASSERT_TRUE(client.write(bytes));
  EXPECT_EQ(client.next(), "99999");
  EXPECT_THAT(client.next(), StartsWith("-ERR a command over several slots has at most 100000 keys"));
}

TEST(RedisProxy, RefusesAnythingElseOverSeveralSlotsBeforeItChangesAKey) {
  Nodes nodes;
  TestClient& client = nodes.open(1, proxied_port);
  const std::string refusal =
      "-CROSSSLOT Keys in request don't hash to the same slot: give them one hash tag, "
      "as in {user1}:a and {user1}:b, or use no transaction";
  for (const std::string line : {"msetnx a 1 b 1", "blpop a b 0", "eval \"redis.call('set', KEYS[1], 1)\" 2 a b"})
    EXPECT_EQ(client.pipeline({"get a", line, "get b"}), "nil, " + refusal + ", nil");
  EXPECT_THAT(client.pipeline({"multi", "set a 1", "set b 1", "exec"}), HasSubstr(refusal + ", -EXECABORT"));
  EXPECT_THAT(client.pipeline({"multi", "mset a 1 b 1", "exec"}), HasSubstr(refusal + ", -EXECABORT"));
  EXPECT_EQ(client("dbsize"), "0");
  EXPECT_EQ(client.pipeline({"watch b", "multi", "set b 1", "incr {b}x", "exec"}), "OK, OK, QUEUED, QUEUED, [OK 1]");
}

TEST(RedisProxy, APipelineKeepsItsOrderAlthoughGroupsAnswerOnlyAPartOfItAtOnce) {
  constexpr size_t key_count = 40, value_bytes = 300'000;
  Nodes nodes;
  TestClient& client = nodes.open(2, proxied_port);
  std::vector<std::string> lines;
  for (size_t round = 0; round < 3; ++round)
    for (size_t key = 0; key < key_count; ++key) {
      lines.push_back(fmt::format("setrange k{} {} x", key, value_bytes + round * key_count + key));
      lines.push_back(fmt::format("get k{}", key));
    }
  client.send(lines);
  for (size_t i = 1; i <= lines.size() / 2; ++i) {
    ASSERT_EQ(client.next(), std::to_string(value_bytes + i));
    ASSERT_EQ(client.take().text.size(), value_bytes + i);
  }
  std::string too_much = "mget";
  for (size_t i = 0; i < 2 * key_count; ++i) too_much += fmt::format(" k{}", i % key_count);
  EXPECT_EQ(client.pipeline({too_much, "strlen k0"}),
            "-ERR the reply to a command over several slots has at most 14 MiB, 300081");
}

TEST(RedisProxy, APipelineOverAllGroupsTakesFewCommits) {
  Nodes nodes;
  TestClient& client = nodes.open(0, proxied_port);
  std::vector<std::string> lines;
  for (size_t key = 0; key < 200; ++key) lines.push_back(fmt::format("incr k{}", key));
  client.pipeline(lines);
  nodes.simulation.run_for(3s);
  Instant start = nodes.simulation.now();
  for (const std::string& line : lines) ASSERT_EQ(client(line), "2");
  const Duration in_turn = nodes.simulation.now() - start;
  start = nodes.simulation.now();
  client.pipeline(lines);
  EXPECT_LT(nodes.simulation.now() - start, in_turn / 25);
}

TEST(RedisProxy, ANodeWithoutAMajorityAnswersEachRequestWithAnError) {
  Nodes nodes;
  TestClient& client = nodes.open(0, proxied_port);
  EXPECT_EQ(client("mset a 1 b 2"), "OK");
  nodes.cut_off(0);
  client.send({"incr a", "mset a 1 b 1", "ping"});
  EXPECT_THAT(client.next(), StartsWith("-TIMEOUT"));
  EXPECT_THAT(client.next(), StartsWith("-TIMEOUT"));
  EXPECT_EQ(client.next(), "PONG");
}

TEST(RedisProxy, AClientThatTracksKeysForgetsAllThatASplitCommandHasRead) {
  Nodes nodes;
  TestClient& client = nodes.open(0, proxied_port);
  client("hello 3");
  EXPECT_EQ(client.pipeline({"client tracking on optin", "client caching yes", "mget a b"}), "OK, OK, [nil nil]");
  EXPECT_EQ(client.next(), "[invalidate [a]]");
  EXPECT_EQ(client.next(), "[invalidate [b]]");
}

TEST(RespValue, IsTakenEncodedWithAllItsElements) {
  for (const Bytes value : {"+OK\r\n", ":3\r\n", "$-1\r\n", "*-1\r\n", "_\r\n", "$4\r\n\r\n*2\r\n", "=5\r\ntxt:a\r\n",
                            "*2\r\n%1\r\n:1\r\n~1\r\n#t\r\n*0\r\n"}) {
    const Bytes two = value + ":1\r\n";
    BytesView rest = two;
    EXPECT_EQ(resp::take_encoded(rest), value);
    EXPECT_EQ(rest, ":1\r\n");
    for (size_t size = 0; size < value.size(); ++size) {
      rest = BytesView(value).substr(0, size);
      EXPECT_EQ(resp::take_encoded(rest), "");
      EXPECT_EQ(rest.size(), size);
    }
  }
}

}  // namespace asterism::keys::service_test
