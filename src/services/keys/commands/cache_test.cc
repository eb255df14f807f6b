// maxmemory.
#include <gmock/gmock.h>

#include "engine/base/hash.h"
#include "services/keys/commands/eviction.h"
#include "services/keys/commands/test_databases.h"
#include "services/keys/rdb/rdb_output.h"
#include "services/keys/store/layout.h"

namespace asterism::keys {
namespace {

class RedisCache : public testing::Test {
 protected:
  void configure(const Settings& settings) {
    Keyspace keys(run_.map, run_.head, run_.now_ms);
    ASSERT_TRUE(keys.configure(settings) && run_.commit(keys));
  }
  uint64_t bytes_in_map() const {
    uint64_t bytes = 0;
    EXPECT_TRUE(run_.map.scan(layout::counted_from, layout::counted_to, [&](BytesView key, BytesView value) {
      bytes += key.size() + value.size();
      return true;
    }));
    return bytes;
  }
  /// Writes, deletes and expires keys of all sizes.
  void run_step(uint64_t step) {
    const uint64_t chance = xxh3(BytesView(), step), number = chance >> 8 & 63;
    const std::string value(1 + (chance >> 16) % (chance % 5 == 0 ? 40'000 : 400), 'v');
    const std::string lines[] = {fmt::format("set {} {}", number, value),
                                 fmt::format("set {} {} px 50", number, value),
                                 fmt::format("rpush list{} {} {}", number % 4, value, value),
                                 fmt::format("lpop list{}", number % 4),
                                 fmt::format("copy list{} {} replace", number % 4, number),
                                 fmt::format("del {}", number)};
    run_(lines[chance / 5 % std::size(lines)]);
    ++run_.now_ms;
  }

  TestDatabases run_;
};

TEST_F(RedisCache, CountsTheBytesThatExistWhileCommandsChangeThem) {
  for (int i = 0; i < 25'000; ++i) run_(fmt::format("set key{} value", i));
  configure({.bytes_max = 1 << 30});
  ASSERT_FALSE(run_.head.uncounted_from.empty());
  for (uint64_t step = 0; step < 1000; ++step) {
    run_step(step);
    if (step % 300 == 299) run_.tidy();
  }
  EXPECT_EQ(run_.head.stored_bytes, bytes_in_map());
  run_("flushall");
  run_.tidy();
  EXPECT_EQ(run_.head.stored_bytes, 0U);
}

TEST_F(RedisCache, NoCommandLeavesMoreThanMaxmemory) {
  configure({.bytes_max = 200'000, .policy = EvictionPolicy::allkeys_lru});
  for (uint64_t step = 0; step < 2000; ++step) {
    run_step(step);
    ASSERT_LE(bytes_in_map(), 200'000U) << step;
  }
}

TEST_F(RedisCache, CommandsEvictEvenlyFromAllKeys) {
  configure({.bytes_max = 100'000, .policy = EvictionPolicy::allkeys_lru});
  for (int i = 0; i < 10'000; ++i) run_(fmt::format("set {} {:080}", i, i));
  int newest_kept = 0;
  for (int i = 9'700; i < 10'000; ++i) newest_kept += run_(fmt::format("exists {}", i)) == "1";
  EXPECT_GE(newest_kept, 295);
  EXPECT_EQ(Head::decode(run_.head.encode()).value().hand.order, run_.head.hand.order);
}

TEST_F(RedisCache, TheLeaderChoosesKeysThatNobodyHasRead) {
  for (int i = 0; i < 1000; ++i) run_(fmt::format("set {} value", i));
  configure({.bytes_max = bytes_in_map(), .policy = EvictionPolicy::allkeys_lru});
  KeyUses uses(1 << 20);
  for (int i = 0; i < 500; ++i) uses.note(0, std::to_string(i), run_.now_ms, false);
  Keyspace keys(run_.map, run_.head, run_.now_ms);
  eviction::Hand hand;
  const proto::Victims victims = eviction::choose_ahead(keys, hand, uses).value();
  ASSERT_GT(victims.keys_size(), 50);
  for (const proto::Watched& victim : victims.keys()) EXPECT_GE(std::stoi(victim.name()), 500);

  const Bytes& rewritten = victims.keys(0).name();
  run_(fmt::format("set {} v", rewritten));
  ASSERT_TRUE(Committer(run_.map, run_.head, [](BytesView) {}).evict(victims, run_.now_ms));
  EXPECT_EQ(run_(fmt::format("exists {} {}", rewritten, victims.keys(1).name())), "1");
}

TEST_F(RedisCache, AScriptThatHasWrittenGoesOnAboveMaxmemory) {
  run_("rpush jobs a b");
  configure({.bytes_max = 1});
  EXPECT_EQ(run_(R"(eval 'return redis.call("rpush", "active", redis.call("lpop", "jobs"))' 0)"), "1");
}

TEST_F(RedisCache, ADamagedPayloadLeavesTheKeyThatItWouldReplace) {
  run_("set key old");
  Bytes payload("\x01\x03\x01x", 4);  // a list of three, with one element
  rdb::seal_payload(payload, rdb::plain_version);
  const Bytes request = resp::pack({"restore", "key", "0", payload, "replace"});
  EXPECT_EQ(TestDatabases::text_of(run_.run({.requests = {request}})), "-ERR Bad data format");
  EXPECT_EQ(run_("get key"), "old");
}

}  // namespace
}  // namespace asterism::keys
