// What each type's commands answer. Redis's own tests go further: tests/extra/drivers/redis_suite.py.
#include <gtest/gtest.h>

#include <set>

#include "keys/commands/test_databases.h"

namespace asterism::keys {
namespace {

/// Each line is a command, " -> ", and its reply. A reply that ends in * is a prefix.
void expect_dialogue(BytesView dialogue) {
  TestDatabases run;
  while (dialogue.contains("->")) {
    dialogue.remove_prefix(dialogue.find_first_not_of(" \n"));
    const BytesView line = dialogue.substr(0, dialogue.find('\n'));
    dialogue.remove_prefix(line.size());
    const size_t arrow = line.rfind(" -> ");
    const BytesView wanted = line.substr(arrow + 4);
    std::string reply = run(line.substr(0, arrow));
    if (wanted.ends_with('*')) reply = reply.substr(0, wanted.size() - 1) + '*';
    EXPECT_EQ(reply, wanted) << line;
  }
}

TEST(RedisTypes, Strings) {
  expect_dialogue(R"(
      set a 1 xx -> nil
      set a 1 nx ex 10 -> OK
      incrby a 9223372036854775806 -> 9223372036854775807
      incr a -> -ERR increment or decrement would overflow
      ttl a -> 10
      set a 10.5 get keepttl -> 9223372036854775807
      incrbyfloat a 0.1 -> 10.6
      set a b ex 1 px 1 -> -ERR syntax error
      set a b ex 0 -> -ERR invalid expire time in 'set' command
      getex a persist -> 10.6
      ttl a -> -1
      msetnx a 1 b 2 -> 0
      append b hello -> 5
      setrange b 4 ', world' -> 11
      getrange b -5 -1 -> world
      rpush list x -> 1
      mget b list none -> [hell, world nil nil]
      get list -> -WRONGTYPE*
      mset x ohmytext y mynewtext -> OK
      lcs x y -> mytext
      lcs x y idx minmatchlen 4 withmatchlen -> [matches [[[4 7] [5 8] 4]] len 6])");
}

TEST(RedisTypes, Bits) {
  expect_dialogue(R"(
      setbit a 4294967295 1 -> 0
      strlen a -> 536870912
      getbit a 4294967295 -> 1
      setbit a 4294967296 1 -> -ERR bit offset*
      bitpos a 1 -1 -> 4294967295
      set b foobar -> OK
      bitcount b -> 26
      bitcount b 5 30 bit -> 17
      bitop not c b -> 6
      bitop or d b c none -> 6
      bitpos d 0 -> 48
      bitpos d 0 0 -1 -> -1
      bitfield e set i8 #1 -100 incrby i8 8 -100 -> [0 56]
      bitfield e overflow sat incrby i8 8 100 overflow fail incrby u2 0 4 -> [127 nil]
      bitfield_ro e set u8 0 1 -> -ERR BITFIELD_RO*)");
}

TEST(RedisTypes, Lists) {
  expect_dialogue(R"(
      rpush a 1 2 3 2 1 -> 5
      lpushx none 1 -> 0
      lpos a 2 rank -1 count 0 -> [3 1]
      linsert a before 3 x -> 6
      lrem a -1 1 -> 1
      lset a -1 y -> OK
      lmove a a left right -> 1
      lrange a 0 -1 -> [2 x 3 y 1]
      rpop a 2 -> [1 y]
      lmpop 2 none a left count 1 -> [a [2]]
      set text 1 -> OK
      rpoplpush a text -> -WRONGTYPE*
      ltrim a 1 5 -> OK
      blpop none a 0 -> [a 3]
      exists a -> 0)");
}

TEST(RedisTypes, HashesKeepTheOrderOfFewFields) {
  expect_dialogue(R"(
      hset a z 1 y 2 x 3 -> 3
      hset a y 4 -> 0
      hsetnx a z 5 -> 0
      hincrbyfloat a z 0.5 -> 1.5
      hincrby a z 1 -> -ERR hash value is not an integer
      hgetall a -> [z 1.5 y 4 x 3]
      hscan a 0 match x -> [0 [x 3]]
      hdel a x y none -> 2
      hrandfield a -2 withvalues -> [z 1.5 z 1.5]
      hdel a z -> 1
      type a -> none)");
}

TEST(RedisTypes, Sets) {
  expect_dialogue(R"(
      sadd a 10 2 33 2 -> 3
      sadd b 33 4 -> 2
      sunion a b none -> [2 4 10 33]
      sinter a b -> [33]
      sintercard 2 a a limit 2 -> 2
      sdiffstore a a b -> 2
      smove a b 10 -> 1
      smismember b 10 2 -> [1 0]
      spop a 5 -> [2]
      sinterstore b a b -> 0
      dbsize -> 0)");
}

TEST(RedisTypes, SortedSets) {
  expect_dialogue(R"(
      zadd a 1 x 1 w -inf low 2.5 y -> 4
      zadd a gt ch 0 x 3 y -> 1
      zincrby a inf low -> -ERR resulting score is not a number (NaN)
      zrange a 0 -1 withscores -> [low -inf w 1 x 1 y 3]
      zrevrank a w -> 2
      zrange a 3 (-inf byscore rev limit 1 1 -> [x]
      zcount a (1 +inf -> 1
      sadd set x z -> 2
      zunion 2 a set weights 2 5 aggregate max withscores -> [low -inf w 2 x 5 z 5 y 6]
      zinterstore b 2 a set -> 1
      zpopmax b -> [x 2]
      zadd c 0 a 0 b 0 ba 0 c -> 4
      zrangebylex c (b [c -> [ba c]
      zremrangebylex c - (c -> 3
      zmpop 2 none a min count 2 -> [a [[low -inf] [w 1]]])");
}

TEST(RedisTypes, StreamsAndGroups) {
  expect_dialogue(R"(
      xadd s 5-* a 1 -> 5-0
      xadd s 5-0 a 1 -> -ERR The ID specified in XADD is equal or smaller*
      xadd s * a 2 -> 1000000-0
      xadd s maxlen 3 * a 3 -> 1000000-1
      xrevrange s (1000000-1 - count 1 -> [[1000000-0 [a 2]]]
      xgroup create s g 0 -> OK
      xgroup create s g 0 -> -BUSYGROUP*
      xreadgroup group g ada count 2 streams s > -> [[s [[5-0 [a 1]] [1000000-0 [a 2]]]]]
      xinfo groups s -> [[name g consumers 1 pending 2 last-delivered-id 1000000-0 entries-read 2 lag 1]]
      xdel s 5-0 -> 1
      xreadgroup group g ada streams s 0 -> [[s [[5-0 nil] [1000000-0 [a 2]]]]]
      xautoclaim s g bob 0 - justid -> [0-0 [1000000-0] [5-0]]
      xpending s g - + 10 -> [[1000000-0 bob 0 2]]
      xclaim s g ada 1000 1000000-0 -> []
      xack s g 1000000-0 7-7 -> 1
      xpending s g -> [0 nil nil nil]
      xtrim s minid 2000000 -> 2
      exists s -> 1)");
}

TEST(RedisTypes, KeysAndSort) {
  expect_dialogue(R"(
      rpush a 3 1 2 -> 3
      mset w_1 30 w_2 20 w_3 10 -> OK
      hset h_2 name two -> 1
      sort a desc limit 0 2 -> [3 2]
      sort a by w_* get # get 'h_*->name' -> [3 nil 2 two 1 nil]
      expire a 100 gt -> 0
      expire a 100 lt -> 1
      rename a b -> OK
      copy b c db 1 -> 1
      move b 1 -> 1
      swapdb 0 1 -> OK
      pttl c -> 100000
      scan 0 match b -> [0 [b]]
      expire b -1 -> 1
      randomkey -> c)");
}

TEST(RedisTypes, ScansFindEveryMemberThatStaysOnce) {
  for (const std::string type : {"", "s", "h", "z"}) {
    TestDatabases run;
    const auto add = [&](int number) {
      run(type.empty()  ? fmt::format("set {} v", number)
          : type == "h" ? fmt::format("hset k {} v", number)
                        : fmt::format("{}add k {} {}", type, type == "z" ? "1" : "", number));
    };
    for (int number = 0; number < 500; ++number) add(number);
    std::multiset<int> seen;
    std::string cursor = "0";
    for (int added = 1000; added == 1000 || cursor != "0"; add(added++)) {
      const proto::Outcome outcome =
          run.run(run.calls_of({fmt::format("{}scan {} {}", type, type.empty() ? "" : "k", cursor)}));
      BytesView bytes = outcome.replies();
      const resp::Value page = resp::take_value(bytes).value().value();
      cursor = page.elements[0].text;
      ASSERT_LT(std::stoull(cursor), uint64_t{1} << 53);
      for (size_t i = 0; i < page.elements[1].elements.size(); i += type == "h" || type == "z" ? 2 : 1)
        seen.insert(std::stoi(page.elements[1].elements[i].text));
    }
    for (int number = 0; number < 500; ++number) ASSERT_EQ(seen.count(number), 1) << type << number;
  }
}

}  // namespace
}  // namespace asterism::keys
