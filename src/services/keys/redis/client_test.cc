// Pipelines, transactions, and the bounds of a connection.
#include "services/keys/redis/test_nodes.h"

namespace asterism::keys::service_test {

TEST(RedisClient, APipelineIsAnsweredInOrderWhoeverAnswersEachCommand) {
  Nodes nodes;
  TestClient& client = nodes.open(nodes.follower());
  EXPECT_EQ(client.pipeline({"get a", "set a 1", "ping", "incr a", "nosuch x", "lpop a", "select 1", "get a", "get",
                             "select 16", "set a other", "select 0", "get a"}),
            "nil, OK, PONG, 2, -ERR unknown command 'nosuch', with args beginning with: 'x' , "
            "-WRONGTYPE Operation against a key holding the wrong kind of value, OK, nil, "
            "-ERR wrong number of arguments for 'get' command, -ERR DB index is out of range, OK, OK, 2");
}

TEST(RedisClient, ALongPipelineTakesFewLogEntriesAndReadsTakeNone) {
  Nodes nodes;
  TestClient& client = nodes.open(nodes.follower());
  const uint64_t before = nodes.log_length(nodes.primary());
  client.send(std::vector<std::string>(3000, "incr a"));
  for (int count = 1; count <= 3000; ++count) ASSERT_EQ(client.next(), std::to_string(count));
  const uint64_t after = nodes.log_length(nodes.primary());
  EXPECT_LT(after - before, 30);
  EXPECT_EQ(client.pipeline({"get a", "multi", "strlen a", "exec"}), "3000, OK, QUEUED, [4]");
  EXPECT_EQ(nodes.log_length(nodes.primary()), after);
}

TEST(RedisClient, ABatchWhoseRepliesFillAnOutcomeGoesOnWithTheNextCommand) {
  Nodes nodes;
  TestClient& client = nodes.open(nodes.follower());
  ASSERT_EQ(client("setrange large 299999 x"), "300000");
  client.send({"get large", "incr a", "get large", "incr a", "get large", "incr a", "get large", "incr a"});
  for (int count = 1; count <= 4; ++count) {
    ASSERT_EQ(client.next().size(), 300'000);
    ASSERT_EQ(client.next(), std::to_string(count));
  }
}

TEST(RedisClient, AReadThatFindsAnExpiredKeyIsAnsweredThroughTheLog) {
  Nodes nodes;
  TestClient& client = nodes.open(nodes.follower());
  ASSERT_EQ(client.pipeline({"set a 1 px 500", "set b 2"}), "OK, OK");
  EXPECT_EQ(client("get a"), "1");
  EXPECT_TRUE(nodes.comes_to(client, "mget b a", "[2 nil]"));
  EXPECT_EQ(client.pipeline({"get b", "get a", "dbsize"}), "2, nil, 1");
}

TEST(RedisClient, InlineCommandsAndRequestsThatComeInPiecesAreRead) {
  Nodes nodes;
  TestClient& client = nodes.open(0);
  for (const char byte : BytesView("set a \"x y\"\r\n\r\n*2\r\n$3\r\nget\r\n$1\r\na\r\n")) {
    ASSERT_TRUE(client.write(Bytes(1, byte)));
    nodes.simulation.run_for(2ms);
  }
  EXPECT_EQ(client.next(), "OK");
  EXPECT_EQ(client.next(), "x y");
}

TEST(RedisClient, HelloChoosesTheProtocolAndResetUndoesAllState) {
  Nodes nodes;
  TestClient& client = nodes.open(nodes.follower());
  EXPECT_THAT(client("hello 4"), StartsWith("-NOPROTO"));
  EXPECT_THAT(client("hello 3 setname ada"), HasSubstr("proto 3"));
  ASSERT_EQ(client.pipeline({"select 2", "hset h a 1", "client getname"}), "OK, 1, ada");
  client.send({"hgetall h"});
  EXPECT_EQ(client.take().type, resp::Value::Type::map);
  ASSERT_EQ(client.pipeline({"subscribe news", "multi", "reset"}), "[subscribe news 1], OK, RESET");
  EXPECT_EQ(client.pipeline({"exec", "exists h", "client getname", "publish news x", "select 2"}),
            "-ERR EXEC without MULTI, 0, nil, 0, OK");
  client.send({"hgetall h"});
  EXPECT_EQ(client.take().type, resp::Value::Type::array);
}

TEST(RedisClient, NothingRunsBehindQuitAProtocolErrorOrAnHttpRequest) {
  Nodes nodes;
  EXPECT_EQ(nodes.open(0).pipeline({"incr before", "quit", "incr after"}), "1, OK, closed");

  TestClient& malformed = nodes.open(0);
  ASSERT_TRUE(malformed.write("incr before\r\n*1\r\n$x\r\nincr after\r\n"));
  EXPECT_EQ(malformed.next(), "2");
  EXPECT_THAT(malformed.next(), StartsWith("-ERR Protocol error"));
  EXPECT_EQ(malformed.next(), "closed");

  TestClient& browser = nodes.open(0);
  ASSERT_TRUE(browser.write("POST / HTTP/1.1\r\nHost: localhost\r\n\r\nincr after\r\n"));
  EXPECT_EQ(browser.next(), "closed");
  EXPECT_EQ(nodes.open(1)("exists after"), "0");
}

TEST(RedisClient, ClientKillEndsOnlyTheChosenConnection) {
  Nodes nodes;
  TestClient &asker = nodes.open(1), &victim = nodes.open(1), &other = nodes.open(1);
  const std::string id = victim("client id");
  victim.block("blpop list 0");
  EXPECT_THAT(asker("client list id " + id), HasSubstr("flags=b"));
  EXPECT_EQ(asker("client kill id " + id), "1");
  EXPECT_EQ(victim.next(), "closed");
  EXPECT_EQ(other.pipeline({"rpush list x", "llen list"}), "1, 1");
}

TEST(RedisTransaction, OtherClientsSeeNothingBeforeExec) {
  Nodes nodes;
  TestClient &client = nodes.open(0), &other = nodes.open(1);
  EXPECT_EQ(client.pipeline({"multi", "set a 1", "ping", "client setname ada", "select 3", "incr a"}),
            "OK, QUEUED, QUEUED, QUEUED, QUEUED, QUEUED");
  EXPECT_EQ(other("get a"), "nil");
  EXPECT_EQ(client("exec"), "[OK PONG OK OK 1]");
  EXPECT_EQ(client.pipeline({"incr a", "client getname"}), "2, ada");
  EXPECT_EQ(other("get a"), "1");
}

TEST(RedisTransaction, ACommandThatCannotBeQueuedDiscardsAll) {
  Nodes nodes;
  TestClient& client = nodes.open(0);
  for (const char* refused : {"nosuch", "get", "subscribe news", "wait 1 0"}) {
    ASSERT_EQ(client.pipeline({"multi", "set a 1"}), "OK, QUEUED");
    EXPECT_THAT(client(refused), StartsWith("-ERR"));
    EXPECT_THAT(client("exec"), StartsWith("-EXECABORT")) << refused;
    EXPECT_EQ(client("get a"), "nil");
  }
  EXPECT_EQ(client.pipeline({"multi", "multi", "watch a", "set a 1", "exec", "discard"}),
            "OK, -ERR MULTI calls can not be nested, -ERR WATCH inside MULTI is not allowed, QUEUED, [OK], "
            "-ERR DISCARD without MULTI");
}

TEST(RedisTransaction, OfTwoClientsThatWatchAKeyOnlyOneWritesIt) {
  Nodes nodes;
  TestClient &first = nodes.open(nodes.follower(1)), &second = nodes.open(nodes.follower(2));
  for (TestClient* client : {&first, &second})
    ASSERT_EQ(client->pipeline({"watch a", "multi", "incr a"}), "OK, OK, QUEUED");
  first.send({"exec"});
  second.send({"exec"});
  EXPECT_THAT((std::vector{first.next(), second.next()}), testing::UnorderedElementsAre("[1]", "nil"));
}

TEST(RedisTransaction, AWatchKeepsItsDatabaseAndEndsWithExecDiscardOrUnwatch) {
  Nodes nodes;
  TestClient &client = nodes.open(0), &other = nodes.open(1);
  const auto is_aborted_after = [&](const std::vector<std::string>& lines) {
    client.pipeline({"select 0", "watch a"});
    client.pipeline(lines);
    other("incr a");
    return client.pipeline({"multi", "exec"}) == "OK, nil";
  };
  EXPECT_TRUE(is_aborted_after({"select 1"}));
  EXPECT_TRUE(is_aborted_after({"watch b"}));
  EXPECT_FALSE(is_aborted_after({"unwatch"}));
  EXPECT_FALSE(is_aborted_after({"multi", "discard"}));
  EXPECT_FALSE(is_aborted_after({"multi", "exec"}));
  EXPECT_FALSE(is_aborted_after({"multi", "nosuch", "exec"}));
}

TEST(RedisTransaction, AWatchOutlivesThePrimary) {
  Nodes nodes;
  TestClient &disturbed = nodes.open(nodes.follower(1)), &undisturbed = nodes.open(nodes.follower(2));
  ASSERT_EQ(disturbed.pipeline({"mset a 1 b 1", "watch a"}), "OK, OK");
  ASSERT_EQ(undisturbed.pipeline({"watch b", "incr a"}), "OK, 2");
  nodes.crash(nodes.primary());
  EXPECT_EQ(disturbed.pipeline({"multi", "incr a", "exec"}), "OK, QUEUED, nil");
  EXPECT_EQ(undisturbed.pipeline({"multi", "incr b", "exec"}), "OK, QUEUED, [2]");
}

TEST(RedisLink, RepliesEndWhereATransactionTurnsThemOff) {
  Nodes nodes;
  TestClient& client = nodes.open(0);
  ASSERT_EQ(client.pipeline({"multi", "incr a", "client reply off"}), "OK, QUEUED, QUEUED");
  client.send({"exec", "incr a", "client reply on"});
  EXPECT_EQ(client.next(), "[1 OK]");
  EXPECT_EQ(client("get a"), "2");
}

TEST(RedisLink, ARequestOverTheLimitIsRejectedBeforeItsBytesCome) {
  Nodes nodes;
  TestClient& client = nodes.open(0);
  ASSERT_TRUE(client.write(fmt::format("*3\r\n$3\r\nset\r\n$1\r\na\r\n${}\r\n", large_bytes_max + 1)));
  EXPECT_THAT(client.next(), HasSubstr("a command has at most"));
  EXPECT_EQ(client.next(), "closed");
}

TEST(RedisLink, ATransactionOverTheLimitIsDiscarded) {
  Nodes nodes;
  TestClient& client = nodes.open(0);
  Bytes request;
  const Bytes value(large_bytes_max / 2, 'x');
  resp::write_request(std::vector<BytesView>{"set", "a", value}, request);
  ASSERT_EQ(client("multi"), "OK");
  ASSERT_TRUE(client.write(request + request));
  EXPECT_EQ(client.next(), "QUEUED");
  EXPECT_THAT(client.next(), HasSubstr("the commands of a transaction have at most"));
  EXPECT_THAT(client("exec"), StartsWith("-EXECABORT"));
}

TEST(RedisLink, ASubscriberThatTakesNoMessagesIsDroppedAndHoldsUpNoOther) {
  Nodes nodes;
  const uint32_t primary = nodes.primary();
  TestClient &other = nodes.open(primary), &publisher = nodes.open(primary);
  other("subscribe news");
  // Each pattern gets its own copy of a message, so that few bytes go through the log.
  std::vector<std::string> patterns;
  for (size_t stars = 1; stars <= 40; ++stars) patterns.push_back("psubscribe " + std::string(stars, '*'));
  nodes.open(primary).pipeline(patterns);
  const std::string payload(1 << 20, 'x');
  EXPECT_EQ(publisher("publish news " + payload), "41");
  EXPECT_TRUE(other.next() == "[message news " + payload + "]");
  EXPECT_TRUE(nodes.comes_to(publisher, "pubsub numpat", "0"));
  EXPECT_EQ(publisher("publish news x"), "1");
  EXPECT_EQ(other.next(), "[message news x]");
}

TEST(RedisLink, NamesOverTheLimitAreRejectedAndTheConnectionGoesOn) {
  Nodes nodes;
  TestClient& client = nodes.open(0);
  const std::string longest(key_bytes_max, 'n');
  EXPECT_THAT(client("subscribe news " + longest + "n"), HasSubstr("has at most"));
  EXPECT_THAT(client("psubscribe " + std::string(1025, '*')), HasSubstr("has at most"));
  EXPECT_THAT(client("watch " + longest + "n"), HasSubstr("has at most"));
  std::string many_keys = "blpop";
  for (int i = 0; i <= 1000; ++i) many_keys += fmt::format(" {}", i);
  EXPECT_THAT(client(many_keys + " 0"), HasSubstr("a command that blocks has at most"));
  EXPECT_EQ(client.pipeline({"publish news x", "multi", "incr " + longest, "exec"}), "0, OK, QUEUED, [1]");
}

TEST(RedisLink, LargeRequestsTakeTurnsWhileMemoryIsUsedUpAndSmallOnesGoOn) {
  Nodes nodes({.memory_bytes = 1});
  TestClient &stalled = nodes.open(0), &waiting = nodes.open(0);
  const std::string value(200'000, 'x');
  ASSERT_TRUE(stalled.write("*2\r\n$4\r\necho\r\n$400000\r\n" + value));
  nodes.simulation.run_for(1s);
  const Instant sent = nodes.simulation.now();
  EXPECT_EQ(nodes.open(0)("incr small"), "1");
  EXPECT_LT(nodes.simulation.now() - sent, 1s);
  waiting.send({"append a " + value + value});
  EXPECT_EQ(waiting.next(60s), "400000");
  EXPECT_GT(nodes.simulation.now() - sent, 20s);
  EXPECT_EQ(stalled.next(), "closed");
}

TEST(RedisLink, RepliesBeforeQuitReachASlowClientAndOneThatTakesNoneIsDropped) {
  Nodes nodes;
  TestClient &slow = nodes.open(nodes.primary()), &stuck = nodes.open(nodes.primary());
  ASSERT_EQ(slow("setrange large 3999999 x"), "4000000");
  const std::vector<std::string> lines{"get large", "get large", "get large", "get large", "quit"};
  slow.send(lines);
  for (int reply = 0; reply < 4; ++reply) {
    nodes.simulation.run_for(40s);
    ASSERT_EQ(slow.take().text.size(), 4'000'000u) << reply;
  }
  EXPECT_EQ(slow.next(), "OK");
  EXPECT_EQ(slow.next(), "closed");
  stuck.send(lines);
  nodes.simulation.run_for(130s);
  EXPECT_EQ(stuck.next().substr(0, 10), "closed");
}

TEST(RedisLink, CommandsWaitWhileTheirClientTakesNoRepliesAndItIsDroppedAfterAMinute) {
  Nodes nodes;
  TestClient &slow = nodes.open(nodes.primary()), &other = nodes.open(nodes.primary());
  ASSERT_EQ(other("setrange large 3999999 x"), "4000000");
  std::vector<std::string> lines(20, "get large");
  lines.emplace_back("set reached 1");
  slow.send(lines);
  nodes.simulation.run_for(30s);
  EXPECT_EQ(other("get reached"), "nil");
  EXPECT_THAT(other("client list"), HasSubstr("cmd=get"));
  nodes.simulation.run_for(40s);
  EXPECT_THAT(other("client list"), testing::Not(HasSubstr("cmd=get")));
  EXPECT_EQ(other("get reached"), "nil");
}

}  // namespace asterism::keys::service_test
