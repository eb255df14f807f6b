#include "services/keys/commands/follow.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "services/keys/commands/test_databases.h"

namespace asterism::keys::follow {

namespace {

class Following : public testing::Test {
 protected:
  Following() {
    proto::Follow first = entry_of({});
    first.set_begins(true);
    EXPECT_EQ(apply(first), "0");
  }

  /// Each write is a number and its commands.
  proto::Follow entry_of(std::initializer_list<std::pair<uint64_t, std::vector<BytesView>>> writes) {
    proto::Follow entry;
    entry.set_follower(7);
    for (const auto& [number, lines] : writes) {
      proto::Follow::Write& write = *entry.add_writes();
      write.set_number(number);
      for (const BytesView line : lines) write.add_requests(Bytes(db.calls_of({line}).requests[0]));
    }
    return entry;
  }

  /// The number of writes that are done, and the refusal behind it.
  std::string apply(const proto::Follow& entry) {
    const Stage stage{.map = db.map,
                      .head = db.head,
                      .now_ms = db.now_ms,
                      .mode = Stage::Mode::write,
                      .commit = [this](Keyspace& keys) { return db.commit(keys); }};
    const Outcome outcome = take(stage, entry);
    return std::to_string(outcome.answered) + (outcome.failed > 0 ? ": " + outcome.replies : "");
  }

  TestDatabases db;
};

TEST_F(Following, SkipsWritesThatAreSentAgain) {
  EXPECT_EQ(apply(entry_of({{1, {"INCR a"}}, {2, {"FLUSHALL", "INCR a"}}, {3, {"INCR a"}}})), "3");
  EXPECT_EQ(apply(entry_of({{2, {"FLUSHALL", "INCR a"}}, {3, {"INCR a"}}, {4, {"INCR a"}}})), "3");
  EXPECT_EQ(apply(entry_of({{1, {"INCR a"}}})), "1");
  EXPECT_EQ(db("GET a"), "3");
}

TEST_F(Following, RefusesAFailedWriteEachTimeAndUndoesIt) {
  const proto::Follow entry = entry_of({{1, {"SET a x"}}, {2, {"SET b 1", "INCR a"}}, {3, {"SET c 1"}}});
  for (int time = 0; time < 2; ++time)
    EXPECT_EQ(apply(entry), "1: the command INCR a is refused: ERR value is not an integer or out of range");
  EXPECT_EQ(db("KEYS *"), "[a]");
}

TEST_F(Following, HoldsExpiryUntilItEnds) {
  EXPECT_EQ(apply(entry_of({{1, {"SET a 1 PXAT 5", "SET b 1", "PEXPIREAT b 5"}}})), "1");
  db.now_ms += lease_ms - 1;
  db.tidy();
  EXPECT_EQ(db("TTL a"), "0");
  proto::Follow last = entry_of({{2, {"PERSIST b"}}});
  last.set_ends(true);
  EXPECT_EQ(apply(last), "1");
  db.tidy();
  EXPECT_EQ(db("DBSIZE"), "1");
  EXPECT_EQ(db.head.settings, Settings());
}

TEST_F(Following, HoldsTheExpiryOfFields) {
  EXPECT_EQ(apply(entry_of({{1, {"HSET h a 1 b 2", "HPEXPIREAT h 5 FIELDS 2 a b"}}})), "1");
  db.tidy();
  EXPECT_EQ(db("HTTL h FIELDS 1 a"), "[0]");
  proto::Follow last = entry_of({{2, {"HPERSIST h FIELDS 1 b"}}});
  last.set_ends(true);
  EXPECT_EQ(apply(last), "1");
  EXPECT_EQ(db("HKEYS h"), "[b]");
}

TEST_F(Following, IsRefusedWhileKeysAreEvicted) {
  db.head.settings.bytes_max = 1 << 20;
  db.head.settings.policy = EvictionPolicy::volatile_ttl;
  EXPECT_THAT(apply(entry_of({{1, {"INCR n"}}})), testing::HasSubstr("the target evicts keys"));
  EXPECT_EQ(db("EXISTS n"), "0");
}

TEST_F(Following, RefusesWritesAfterItsLeaseOrAnotherFollower) {
  EXPECT_EQ(apply(entry_of({{1, {"SET a 1 PXAT 5"}}})), "1");
  db.now_ms += lease_ms;
  EXPECT_EQ(db("GET a"), "nil");
  EXPECT_EQ(apply(entry_of({{2, {"PERSIST a"}}})),
            "0: the cluster has not heard of this import for 60 s, so keys may have expired");

  proto::Follow other = entry_of({{1, {"SET b 1"}}});
  other.set_follower(8);
  other.set_begins(true);
  EXPECT_EQ(apply(other), "1");
  EXPECT_EQ(apply(entry_of({{2, {"DEL b"}}})), "0: another import has taken over the keyspace");
  EXPECT_EQ(db("GET b"), "1");
}

}  // namespace

}  // namespace asterism::keys::follow
