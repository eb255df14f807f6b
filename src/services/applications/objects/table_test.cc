#include "services/applications/objects/table.h"

#include <gtest/gtest.h>

#include <random>

namespace asterism::applications::objects {
namespace table_test {

class ObjectTable : public testing::Test {
 protected:
  static constexpr uint64_t application = 0xff'ff, other = application + 1;

  static proto::Object change_of(Bytes object, const std::map<Bytes, std::optional<Bytes>>& values) {
    proto::Object change;
    change.set_key(std::move(object));
    for (const auto& [key, encoded] : values) {
      proto::Value& value = *change.add_values();
      value.set_key(key);
      if (encoded) value.set_encoded(*encoded);
    }
    return change;
  }
  /// Without a time it cancels.
  static proto::Object timer_of(Bytes object, Bytes name, std::optional<uint64_t> time_us) {
    proto::Object change = change_of(std::move(object), {});
    proto::Timer& timer = *change.add_timers();
    timer.set_name(std::move(name));
    timer.set_time_us(time_us.value_or(0));
    if (time_us) timer.set_encoded("v");
    return change;
  }
  Status write(const proto::Object& change, uint64_t id = application) { return table_.change(id, "app", change); }
  Result<proto::Answer> ask(proto::Question::Kind kind, Bytes object = {}, Bytes name = {}, Bytes from = {},
                            uint32_t most = 1000) {
    proto::Question question;
    question.set_kind(kind);
    question.set_application(application);
    question.set_object(std::move(object));
    question.set_name(std::move(name));
    question.set_from(std::move(from));
    question.set_most(most);
    return table_.answer(question);
  }
  std::string due(int64_t now_us, size_t most = 100) {
    std::string names;
    const auto timers = table_.due(application, {now_us}, most);
    for (const auto& [time, object, name] : timers.value()) names += fmt::format("{}.{} ", object, name);
    return names;
  }

  InMemoryMap map_;
  int wakings_ = 0;
  Table table_{map_, {}, [this] { ++wakings_; }};
};

TEST_F(ObjectTable, AClaimRejectsTheEarlierHolder) {
  ASSERT_TRUE(table_.claim(1));
  proto::Command::Write late;
  late.set_epoch(table_.head().epoch());
  *late.mutable_change() = change_of("a", {{"k", "1"}});
  ASSERT_TRUE(table_.write(application, "app", late));
  ASSERT_TRUE(table_.claim(2));
  ASSERT_TRUE(table_.load());
  EXPECT_EQ(table_.write(application, "app", late).error().code, ErrorCode::wrong_epoch);
  EXPECT_EQ(ask(proto::Question::VALUE, "a", "k").error().code, ErrorCode::wrong_epoch);
  EXPECT_EQ(table_.head().holder(), 2u);
  EXPECT_EQ(table_.head().writes(), 1u);
}

TEST_F(ObjectTable, KeysOfObjectsAndOfValuesDoNotRunTogether) {
  ASSERT_TRUE(write(change_of("a", {{"bc", "1"}, {"\xff", "2"}, {"", "3"}})));
  ASSERT_TRUE(write(change_of("ab", {{"c", "4"}})));
  ASSERT_TRUE(write(change_of("a\xff", {{"c", "5"}})));
  EXPECT_EQ(ask(proto::Question::VALUE, "ab", "c")->encoded(), "4");
  EXPECT_FALSE(ask(proto::Question::VALUE, "", "abc")->has_encoded());
  EXPECT_EQ(ask(proto::Question::KEYS, "a")->keys_size(), 3);
  EXPECT_EQ(ask(proto::Question::KEYS, "a", "b")->keys_size(), 1);
  EXPECT_EQ(ask(proto::Question::KEYS, "a", "", "bd")->keys(0), "\xff");
  EXPECT_EQ(ask(proto::Question::KEYS, "a\xff")->keys_size(), 1);
}

TEST_F(ObjectTable, AChangeBeyondTheLimitChangesNothing) {
  ASSERT_TRUE(write(change_of("a", {{"k", Bytes(Table::bytes_max - 1, 'x')}})));
  const size_t records = map_.size();
  EXPECT_EQ(write(change_of("a", {{"l", ""}})).error().code, ErrorCode::too_large);
  EXPECT_EQ(write(timer_of("a", "t", 5)).error().code, ErrorCode::too_large);
  EXPECT_EQ(map_.size(), records);
  EXPECT_TRUE(write(change_of("a", {{"k", std::nullopt}, {"l", "1"}})));
}

TEST_F(ObjectTable, TimersComeByTimeAndAreReplacedByName) {
  ASSERT_TRUE(write(timer_of("a", "x", 30)));
  ASSERT_TRUE(write(timer_of("b", "x", 20)));
  ASSERT_TRUE(write(timer_of("a", "y", 40)));
  EXPECT_EQ(wakings_, 2);
  EXPECT_EQ(due(19), "");
  EXPECT_EQ(due(30), "b.x a.x ");
  EXPECT_EQ(due(99, 1), "b.x ");
  ASSERT_TRUE(write(timer_of("b", "x", 50)));
  ASSERT_TRUE(write(timer_of("a", "x", std::nullopt)));
  EXPECT_EQ(due(99), "a.y b.x ");
  ASSERT_TRUE(write(timer_of("c", "x", 10)));
  EXPECT_EQ(due(10), "c.x ");
  ASSERT_TRUE(table_.load());
  EXPECT_EQ(due(99), "c.x a.y b.x ");
}

TEST_F(ObjectTable, ADropGoesInStepsAndLeavesOtherApplications) {
  ASSERT_TRUE(write(change_of("a", {{"k", "1"}}), other));
  const size_t records = map_.size();
  for (size_t i = 0; i < Table::dropped_at_once; ++i) ASSERT_TRUE(write(timer_of(std::to_string(i), "t", i)));
  int steps = 0;
  for (std::optional<Bytes> from = ""; from; ++steps) from = table_.drop(application, *from).value();
  EXPECT_EQ(steps, 3);
  EXPECT_EQ(map_.size(), records + 1);
  ASSERT_TRUE(table_.load());
  EXPECT_EQ(write(change_of("a", {{"k", "1"}})).error().code, ErrorCode::not_found);
  EXPECT_EQ(table_.applications().size(), 1u);
}

TEST_F(ObjectTable, ContentsAndUsageEqualAModel) {
  std::mt19937 random(1);
  const auto word = [&] { return Bytes(random() % 3, "a\xff"[random() % 2]); };
  std::map<Bytes, std::map<Bytes, Bytes>> values;
  std::map<Bytes, std::map<Bytes, uint64_t>> timers;
  for (int step = 0; step < 2000; ++step) {
    const Bytes object = word(), key = word(), value = word();
    const bool removes = random() % 3 != 0;
    const uint64_t time = random() % 5;
    if (random() % 2 == 0) {
      ASSERT_TRUE(write(change_of(object, {{key, removes ? std::nullopt : std::optional(value)}})));
      values[object][key] = value;
      if (removes) values[object].erase(key);
    } else {
      ASSERT_TRUE(write(timer_of(object, key, removes ? std::nullopt : std::optional(time))));
      timers[object][key] = time;
      if (removes) timers[object].erase(key);
    }
    proto::Usage counted;
    Bytes from;
    for (bool more = true; more;) {
      const proto::Answer page = ask(proto::Question::CONTENTS, "", "", from, 2).value();
      for (const proto::Object& each : page.objects()) {
        ASSERT_EQ(static_cast<size_t>(each.values_size()), values[each.key()].size());
        ASSERT_EQ(static_cast<size_t>(each.timers_size()), timers[each.key()].size());
        for (const proto::Value& held : each.values()) {
          ASSERT_EQ(held.encoded(), values[each.key()].at(held.key()));
          counted.set_bytes(counted.bytes() + held.key().size() + held.encoded().size());
        }
        for (const proto::Timer& timer : each.timers()) {
          ASSERT_EQ(timer.time_us(), timers[each.key()].at(timer.name()));
          counted.set_bytes(counted.bytes() + timer.name().size() + 1);
        }
        counted.set_objects(counted.objects() + 1);
        from = each.key() + '\0';
      }
      more = page.more();
    }
    for (const auto& [name, held] : values) counted.set_keys(counted.keys() + held.size());
    for (const auto& [name, held] : timers) counted.set_timers(counted.timers() + held.size());
    counted.set_name("app");
    ASSERT_EQ(ask(proto::Question::USAGE)->usage().SerializeAsString(), counted.SerializeAsString()) << step;
    ASSERT_EQ(table_.due(application, {9}, 100)->size(), counted.timers());
  }
}

}  // namespace table_test
}  // namespace asterism::applications::objects
