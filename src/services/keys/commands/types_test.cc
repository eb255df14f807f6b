// What each type's commands answer. Redis's own tests go further: tests/extra/drivers/redis_suite.py.
#include <gtest/gtest.h>

#include <set>

#include "services/keys/commands/test_databases.h"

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

// The replies in the next dialogues are those of Redis 7.0.15.

TEST(RedisTypes, StreamIdsOnlyRise) {
  expect_dialogue(R"(
      xadd s 0-0 a 1 -> -ERR The ID specified in XADD must be greater than 0-0
      xadd s 0-* a 1 -> 0-1
      xadd s 7 a 2 -> 7-0
      xadd s 6-* a 3 -> -ERR The ID specified in XADD is equal or smaller than the target stream top item
      xadd s 7-18446744073709551615 a 4 -> 7-18446744073709551615
      xadd none nomkstream 1-1 a 1 -> nil
      xadd s 8-1 a -> -ERR wrong number of arguments for 'xadd' command
      xadd s 8-x a 1 -> -ERR Invalid stream ID specified as stream command argument
      xdel s 7-18446744073709551615 9-9 -> 1
      xadd s 7-5 a 5 -> -ERR The ID specified in XADD is equal or smaller than the target stream top item
      xsetid s 6-0 -> -ERR The ID specified in XSETID is smaller*
      xsetid s 20-0 entriesadded 1 -> -ERR The entries_added specified in XSETID is smaller than the target*
      xsetid s 20-0 entriesadded 9 maxdeletedid 21-0 -> -ERR The ID specified in XSETID is smaller than the*
      xsetid s 20-0 entriesadded 9 maxdeletedid 15-0 -> OK
      xadd s 20-* a 6 -> 20-1
      xadd s 18446744073709551615-18446744073709551615 a 7 -> 18446744073709551615-18446744073709551615
      xadd s * a 8 -> -ERR The stream has exhausted the last possible ID, unable to add more items
      xsetid none 1-1 -> -ERR no such key
      exists none -> 0)");
}

TEST(RedisTypes, StreamRangesAndReads) {
  expect_dialogue(R"(
      xadd s 1-1 a 1 -> 1-1
      xadd s 1-2 a 2 -> 1-2
      xadd s 2-0 a 3 a 4 -> 2-0
      xadd t 5-0 b 1 -> 5-0
      xrange s 1 1 -> [[1-1 [a 1]] [1-2 [a 2]]]
      xrange s (1-1 (2-0 -> [[1-2 [a 2]]]
      xrange s 2 1 -> []
      xrange s (- + -> -ERR Invalid stream ID specified as stream command argument
      xrange s - (0-0 -> -ERR invalid end ID for the interval
      xrevrange s + 1-2 count 1 -> [[2-0 [a 3 a 4]]]
      xread count 1 streams s none t 1-1 0 4 -> [[s [[1-2 [a 2]]]] [t [[5-0 [b 1]]]]]
      xread streams s t $ 5 -> nil
      xread streams s t 0 -> -ERR Unbalanced*
      xread streams s > -> -ERR The > ID can be specified only when calling XREADGROUP using the GROUP*
      xtrim s maxlen 1 limit 5 -> -ERR syntax error, LIMIT cannot be used without the special ~ option
      xtrim s maxlen -1 -> -ERR The MAXLEN argument must be >= 0.
      xtrim s minid 1-2 -> 1
      xadd s maxlen 0 3-0 a 5 -> 3-0
      xlen s -> 0)");
}

TEST(RedisTypes, GroupsAndConsumers) {
  expect_dialogue(R"(
      xgroup create s g $ -> -ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you*
      xgroup create s g $ mkstream -> OK
      xadd s 1-0 a 1 -> 1-0
      xadd s 2-0 a 2 -> 2-0
      xadd s 3-0 a 3 -> 3-0
      xreadgroup group none ada streams s > -> -NOGROUP No such key 's' or consumer group 'none' in*
      xreadgroup group g ada count 1 noack streams s > -> [[s [[1-0 [a 1]]]]]
      xpending s g -> [0 nil nil nil]
      xreadgroup group g ada count 1 streams s > -> [[s [[2-0 [a 2]]]]]
      xreadgroup group g bob streams s > -> [[s [[3-0 [a 3]]]]]
      xreadgroup group g bob streams s > -> nil
      xreadgroup group g bob streams s 3-0 -> [[s []]]
      xpending s g -> [2 2-0 3-0 [[ada 1] [bob 1]]]
      xgroup createconsumer s g ada -> 0
      xgroup createconsumer s g eve -> 1
      xgroup setid s g 2-0 -> OK
      xreadgroup group g eve streams s > -> [[s [[3-0 [a 3]]]]]
      xpending s g -> [2 2-0 3-0 [[ada 1] [eve 1]]]
      xgroup delconsumer s g eve -> 1
      xgroup delconsumer s g eve -> 0
      xpending s g -> [1 2-0 2-0 [[ada 1]]]
      xgroup destroy s g -> 1
      xgroup create s g 0 -> OK
      xpending s g -> [0 nil nil nil]
      xack s none 1-0 -> 0)");
}

TEST(RedisTypes, ClaimsMovePendingEntries) {
  expect_dialogue(R"(
      xgroup create s g 0 mkstream -> OK
      xadd s 1-0 a 1 -> 1-0
      xadd s 2-0 a 2 -> 2-0
      xadd s 3-0 a 3 -> 3-0
      xadd s 4-0 a 4 -> 4-0
      xreadgroup group g ada count 3 streams s > -> [[s [[1-0 [a 1]] [2-0 [a 2]] [3-0 [a 3]]]]]
      xclaim s g bob 0 1-0 4-0 9-0 -> [[1-0 [a 1]]]
      xclaim s g bob 0 4-0 9-0 force justid -> [4-0]
      xdel s 2-0 -> 1
      xclaim s g bob 0 2-0 -> []
      xpending s g -> [3 1-0 4-0 [[ada 1] [bob 2]]]
      xautoclaim s g eve 0 0 count 2 -> [4-0 [[1-0 [a 1]] [3-0 [a 3]]] []]
      xautoclaim s g eve 0 4-0 count 2 justid -> [0-0 [4-0] []]
      xautoclaim s g eve 0 0 count 0 -> -ERR COUNT must be > 0
      xautoclaim s g ada 360000 0 -> [0-0 [] []]
      xclaim s g ada 0 3-0 idle 720000 justid -> [3-0]
      xautoclaim s g bob 360000 0 justid -> [0-0 [3-0] []]
      xpending s g -> [3 1-0 4-0 [[bob 1] [eve 2]]]
      xclaim s none bob 0 1-0 -> -NOGROUP No such key 's' or consumer group 'none')");
}

TEST(RedisTypes, TheLagOfAGroupIsUnknownBehindADeletion) {
  expect_dialogue(R"(
      xadd s 1-0 a 1 -> 1-0
      xadd s 2-0 a 2 -> 2-0
      xadd s 3-0 a 3 -> 3-0
      xgroup create s g 0 -> OK
      xinfo groups s -> [[name g consumers 0 pending 0 last-delivered-id 0-0 entries-read nil lag 3]]
      xdel s 2-0 -> 1
      xinfo groups s -> [[name g consumers 0 pending 0 last-delivered-id 0-0 entries-read nil lag nil]]
      xreadgroup group g ada noack streams s > -> [[s [[1-0 [a 1]] [3-0 [a 3]]]]]
      xinfo groups s -> [[name g consumers 1 pending 0 last-delivered-id 3-0 entries-read 3 lag 0]]
      xadd s 4-0 a 4 -> 4-0
      copy s t -> 1
      xgroup setid s g 3-0 entriesread 1 -> OK
      xinfo groups s -> [[name g consumers 1 pending 0 last-delivered-id 3-0 entries-read 1 lag 3]]
      xinfo groups t -> [[name g consumers 1 pending 0 last-delivered-id 3-0 entries-read 3 lag 1]])");
}

TEST(RedisTypes, SortedSetOptions) {
  expect_dialogue(R"(
      zadd z nx xx 1 a -> -ERR XX and NX options at the same time are not compatible
      zadd z gt lt 1 a -> -ERR GT, LT, and/or NX options at the same time are not compatible
      zadd z incr 1 a 2 b -> -ERR INCR option supports a single increment-element pair
      zadd z 1 a nan b -> -ERR value is not a valid float
      zadd z xx 1 a -> 0
      exists z -> 0
      zadd z 1 a 2 a 3 b 4 c -> 3
      zadd z lt incr 1 a -> nil
      zadd z lt ch 1 a 9 b 5 d -> 2
      zmscore z a none d -> [1 nil 5]
      zrange z 0 -1 limit 0 1 -> -ERR syntax error, LIMIT is only supported in combination with either*
      zrange z - + bylex withscores -> -ERR syntax error, WITHSCORES not supported in combination with BYLEX
      zrangebyscore z x 1 -> -ERR min or max is not a float
      zrangebylex z a b -> -ERR min or max not valid string range item
      zrangebyscore z -inf +inf limit -1 2 -> []
      zrangestore t z (1 +inf byscore limit 1 -1 -> 2
      zdiff 2 z t withscores -> [a 1 b 3]
      zintercard 2 z t limit 1 -> 1
      zadd i inf a -> 1
      zunion 2 i i weights 1 -1 withscores -> [a 0]
      zinter 2 z i weights 1 0 aggregate min withscores -> [a 0]
      zunionstore t 0 z -> -ERR at least 1 input key is needed for 'zunionstore' command
      zrangestore t z 5 1 -> 0
      exists t -> 0
      zpopmin z 9 -> [a 1 b 3 c 4 d 5])");
}

TEST(RedisTypes, SortOrdersAndStores) {
  expect_dialogue(R"(
      rpush l 10 9 -1.5 1e1 -> 4
      sort l -> [-1.5 9 10 1e1]
      sort l alpha -> [-1.5 10 1e1 9]
      sort l limit 1 -1 -> [9 10 1e1]
      sort l limit 9 1 -> []
      sort l by nosort desc -> [1e1 -1.5 9 10]
      rpush l x -> 5
      sort l -> -ERR One or more scores can't be converted into double
      mset w_10 b w_9 a w_x c v_9 nine -> OK
      sadd s 10 9 x -> 3
      sort s by w_* alpha desc get v_* get # -> [nil x nil 10 nine 9]
      sort s by w_* -> -ERR One or more scores can't be converted into double
      sort s by none_* store t -> 3
      sort s by w_* alpha get v_* store t -> 3
      lrange t 0 -1 -> [nine  ]
      sort none store t -> 0
      exists t -> 0
      zadd z 3 a 2 b 1 c -> 3
      sort z by nosort desc limit 0 2 -> [a b]
      sort_ro z alpha store t -> -ERR syntax error
      sort w_9 -> -WRONGTYPE Operation against a key holding the wrong kind of value)");
}

TEST(RedisTypes, BitFieldsOverflow) {
  expect_dialogue(R"(
      bitfield b set u8 0 255 incrby u8 0 2 get u4 4 -> [0 1 1]
      bitfield b overflow sat incrby u8 0 -9 incrby i4 0 -99 set u2 #3 9 -> [0 -8 0]
      bitfield b overflow fail set i8 0 128 get i8 0 -> [nil -125]
      bitfield b set i64 3 9223372036854775807 -> [1729382256910270464]
      bitfield b incrby i64 3 1 -> [-9223372036854775808]
      bitfield b overflow sat incrby i64 3 -1 -> [-9223372036854775808]
      bitfield b overflow sat incrby u63 100 9223372036854775807 -> [9223372036854775807]
      bitfield b overflow sat incrby u63 100 1 -> [9223372036854775807]
      bitfield b get u64 0 -> -ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not*
      bitfield b overflow some get u8 0 -> -ERR Invalid OVERFLOW type specified
      strlen b -> 21
      bitfield none get i5 1000 -> [0]
      bitpos none 0 -> 0
      bitpos none 1 -> -1
      bitop and b none other -> 0
      exists b none -> 0
      bitop not b x y -> -ERR BITOP NOT must be called with a single source key.)");
}

TEST(RedisTypes, ExpiriesFollowTheirKeys) {
  expect_dialogue(R"(
      set a 1 -> OK
      pexpireat a 9000000000000 xx -> 0
      pexpireat a 9000000000000 nx -> 1
      pexpireat a 9000000000000 gt -> 0
      pexpireat a 8000000000000 lt xx -> 1
      expire a 1 nx gt -> -ERR NX and XX, GT or LT options at the same time are not compatible
      expire a 9223372036854775807 -> -ERR invalid expire time in 'expire' command
      incr a -> 2
      append a 0 -> 2
      rename a b -> OK
      copy b c -> 1
      expiretime c -> 8000000000
      getset c 1 -> 20
      expiretime c -> -1
      rename c b -> OK
      pexpiretime b -> -1
      sadd s x -> 1
      pexpireat s 9000000000000 -> 1
      sunionstore s s -> 1
      persist s -> 0
      set b 1 pxat 1 -> OK
      pttl b -> -2)");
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
      const Outcome outcome =
          run.run(run.calls_of({fmt::format("{}scan {} {}", type, type.empty() ? "" : "k", cursor)}));
      BytesView bytes = outcome.replies;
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
