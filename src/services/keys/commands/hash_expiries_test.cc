#include <gmock/gmock.h>

#include "engine/runtime/sim/seeded_random.h"
#include "services/keys/commands/table.h"
#include "services/keys/commands/test_databases.h"

namespace asterism::keys::hash_expiries_test {

class RedisFieldExpiry : public testing::Test {
 protected:
  /// The fields are numbers, and expire together.
  void fill(int count, uint64_t after_ms) {
    for (int first = 0; first < count; first += 1000) {
      std::string line = fmt::format("hsetex h px {} fields 1000", after_ms);
      for (int field = first; field < first + 1000; ++field) line += fmt::format(" {} v", field);
      ASSERT_EQ(run_(line), "1");
    }
  }

  TestDatabases run_;
};

class RedisFieldExpiryModel : public RedisFieldExpiry {
 protected:
  struct Field {
    int64_t value = 0;
    uint64_t expiry_ms = 0;
  };

  void expect(const auto& reply, const std::string& line) {
    if (!HasFailure()) EXPECT_EQ(run_(line), fmt::to_string(reply)) << line;
  }

  /// Many fields share an expiry, so that one command does not remove all that have expired.
  void change(const std::string& name) {
    const uint64_t time_ms = run_.now_ms / 100 * 100 + 100 * (1 + random_.below(2));
    const bool exists = fields_.contains(name);
    const uint64_t choice = random_.below(12);
    if (choice == 0) {
      expect(int{!exists}, fmt::format("hset h {} 1", name));
      fields_[name] = {.value = 1};
    } else if (choice == 1) {
      expect(++fields_[name].value, fmt::format("hincrby h {} 1", name));
    } else if (choice == 2) {
      expect(fields_.erase(name), "hdel h " + name);
    } else if (choice == 3) {
      const int reply = !exists ? -2 : std::exchange(fields_[name].expiry_ms, 0) == 0 ? -1 : 1;
      expect(fmt::format("[{}]", reply), "hpersist h fields 1 " + name);
    } else if (choice == 4) {
      expect(exists ? "[1]" : "[-2]", fmt::format("hpexpireat h {} fields 1 {}", time_ms, name));
      if (exists) fields_[name].expiry_ms = time_ms;
    } else {
      expect(1, fmt::format("hsetex h pxat {} fields 1 {} 5", time_ms, name));
      fields_[name] = {.value = 5, .expiry_ms = time_ms};
    }
  }

  void check(const std::string& name) {
    const auto field = fields_.find(name);
    const bool exists = field != fields_.end();
    expect(exists ? std::to_string(field->second.value) : "nil", "hget h " + name);
    const int64_t expiry_ms = exists ? static_cast<int64_t>(field->second.expiry_ms) : -2;
    expect(fmt::format("[{}]", expiry_ms == 0 ? -1 : expiry_ms), "hpexpiretime h fields 1 " + name);
    expect(fields_.size(), "hlen h");
  }

  /// Each of these lists the fields or replaces the key by a copy.
  void pass_whole_hash() {
    constexpr BytesView listings[] = {"hkeys h", "hscan h 0 count 1000", "hrandfield h 1000"};
    const uint64_t choice = random_.below(6);
    if (choice < std::size(listings)) {
      EXPECT_EQ(std::ranges::count(run_(listings[choice]), '#'), std::ssize(fields_)) << listings[choice];
    } else if (choice == 3) {
      run_.run(run_.calls_of({"copy h other", "del h", "move other 1", "swapdb 0 1", "rename other h"}));
    } else if (choice == 4) {
      expect("OK", R"lua(eval "return redis.call('restore', 'h', 0, redis.call('dump', 'h'), 'replace')" 0)lua");
    } else {
      run_.tidy();
    }
  }

  std::map<std::string, Field> fields_;
  sim::SeededRandom random_{1};
};

TEST_F(RedisFieldExpiryModel, NoCommandSeesAnExpiredField) {
  const auto any_name = [&] { return fmt::format("#{:f<40}", random_.below(900)); };
  for (int round = 0; round < 40; ++round) {
    for (int step = 0; step < 300; ++step) {
      change(any_name());
      if (step < 10) check(any_name());
    }
    run_.now_ms += random_.below(150);
    std::erase_if(fields_,
                  [&](const auto& each) { return each.second.expiry_ms != 0 && each.second.expiry_ms < run_.now_ms; });
    if (round % 2 == 0) pass_whole_hash();
  }
  run_("flushall");
  run_("script flush");
  run_.tidy();
  EXPECT_EQ(run_.records(), 0);
}

TEST_F(RedisFieldExpiry, ConditionsAndTimesThatHaveCome) {
  run_("hset h a 1 b 2 c 3");
  EXPECT_EQ(run_("hexpire h 10 xx fields 2 a none"), "[0 -2]");
  EXPECT_EQ(run_("hexpire h 10 gt fields 1 a"), "[0]");
  EXPECT_EQ(run_("hpexpire h 9001 fields 1 a lt"), "[1]");
  EXPECT_EQ(run_("hexpire h 20 nx fields 2 a b"), "[0 1]");
  EXPECT_EQ(run_("hexpire h 15 gt fields 2 a b"), "[1 0]");
  EXPECT_EQ(run_("hsetex h fxx keepttl fields 1 a 4"), "1");
  EXPECT_EQ(run_("hsetex h fnx fields 2 new 1 a 5"), "0");
  EXPECT_EQ(run_("hgetex h persist fields 2 b new"), "[2 nil]");
  run_.now_ms += 1;
  EXPECT_EQ(run_("httl h fields 3 a b new"), "[15 -1 -2]");
  EXPECT_EQ(run_("hgetdel h fields 2 a a"), "[4 nil]");
  EXPECT_EQ(run_("hgetex h exat 1 fields 1 b"), "[2]");
  EXPECT_EQ(run_("hexpire h 0 fields 2 c c"), "[2 -2]");
  EXPECT_EQ(run_.records(), 0);
}

TEST_F(RedisFieldExpiry, RejectsWhatIsBeyondItsLimits) {
  const std::string name(key_bytes_max + 1, 'n');
  run_(fmt::format("hset h a 1 {} 2", name));
  EXPECT_THAT(run_("hexpire h 10 fields 2 a " + name), testing::HasSubstr("at most 65536 bytes"));
  EXPECT_THAT(run_("hexpire h 9223372036854775807 fields 1 a"), testing::HasSubstr("invalid expire time"));
  EXPECT_THAT(run_("hsetex h fields 9223372036854775807 a 1"), testing::HasSubstr("wrong number"));
  EXPECT_EQ(run_("httl h fields 1 a"), "[-1]");
}

TEST_F(RedisFieldExpiry, AHashEndsWithItsLastField) {
  fill(2000, 10);
  run_("rpush names h");
  run_.now_ms += 10;
  EXPECT_EQ(run_("sort names by nosort get *->7"), "[v]");
  run_.now_ms += 1;
  EXPECT_EQ(run_("keys h"), "[]");
  EXPECT_TRUE(run_.run(run_.calls_of({"exists h"}), Stage::Mode::read).needs_log);
  EXPECT_EQ(run_("sort names by nosort get *->7"), "[nil]");
  EXPECT_EQ(run_("dbsize"), "1");
}

TEST_F(RedisFieldExpiry, ManyExpiredFieldsCostACommandLittleAndAreRemovedInSteps) {
  fill(30'000, 10);
  run_("hset h stays 1");
  run_.now_ms += 1000;
  Keyspace opened(run_.map, run_.head, run_.now_ms), tidied(run_.map, run_.head, run_.now_ms);
  EXPECT_GT(opened.open(0, "h").value().expired_fields, 29'900);
  EXPECT_LT(opened.draft.budget.work(), 5000);
  ASSERT_TRUE(tidied.tidy(true));
  EXPECT_LT(tidied.draft.budget.work(), work_max / 50);
  run_.tidy();
  EXPECT_EQ(run_.records(), 1);
  EXPECT_EQ(run_.head.first_expiry_ms, 0);
}

TEST_F(RedisFieldExpiry, AHashGetsItsOldFormBackWhenNoFieldExpires) {
  Keyspace keys(run_.map, run_.head, run_.now_ms);
  ASSERT_TRUE(keys.configure({.bytes_max = 1 << 20}) && run_.commit(keys));
  run_("hset h a 1");
  const uint64_t plain_bytes = run_.head.stored_bytes;
  run_("hexpire h 10 fields 1 a");
  EXPECT_GT(run_.head.stored_bytes, plain_bytes);
  run_("hpersist h fields 1 a");
  EXPECT_EQ(run_.head.stored_bytes, plain_bytes);
}

}  // namespace asterism::keys::hash_expiries_test
