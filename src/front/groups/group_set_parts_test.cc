// The parts of a GroupSet's state, on a map in memory.
#include <gtest/gtest.h>

#include "engine/runtime/sim/seeded_random.h"
#include "front/groups/group_set_format.h"
#include "front/groups/recent_changes.h"
#include "front/groups/stored_outbox.h"
#include "front/groups/stored_sessions.h"
#include "front/groups/stored_timers.h"

namespace asterism::group_set {
namespace parts_test {

TEST(GroupSetFormat, HashAndKeysAreAsReleased) {
  EXPECT_EQ(group_of("", 256), 0xc2u);
  EXPECT_EQ(group_of("abc", 256), 0x50u);
  EXPECT_EQ(group_of("abc", 7), 0x78af5f94892f3950u % 7);
  EXPECT_EQ(to_hex(make_key(KeyKind::timer, {258}, "a")), "ff04000000000000010261");
  EXPECT_EQ(to_hex(end_key(KeyKind::received)), "ff09");
  EXPECT_EQ(service_prefix, "s");
}

TEST(StoredSessions, ApplyEachBatchOnceAndNeverAfterALaterOne) {
  InMemoryMap map;
  const Defects none;
  StoredSessions sessions(map, none);
  uint64_t index = 0;
  const auto apply = [&](uint64_t sequence) {
    ++index;
    return sessions.apply_once({.session = 7, .sequence = sequence}, index, [&] { return std::to_string(index); });
  };
  EXPECT_EQ(apply(1).value(), "1");
  EXPECT_EQ(apply(1).value(), "1");
  EXPECT_EQ(apply(3).value(), "3") << "the session has given up batch 2";
  EXPECT_EQ(apply(2).value(), std::nullopt);
  EXPECT_EQ(apply(1).value(), std::nullopt);
}

TEST(StoredSessions, StayBoundedAndNeverRepeatABatchWhateverIsEvicted) {
  InMemoryMap map;
  const Defects none;
  StoredSessions sessions(map, none);
  sim::SeededRandom random(1);
  std::vector<BatchId> sent;
  std::map<uint64_t, uint64_t> last_sent, last_applied;
  size_t refused = 0;
  for (uint64_t index = 1; index <= 5000; ++index) {
    const bool is_new = sent.empty() || random.chance(0.5);
    if (is_new) {
      const uint64_t session = random.below(2 * sessions_max);
      sent.push_back({.session = session, .sequence = ++last_sent[session], .since = index - 1});
    }
    const BatchId batch = is_new ? sent.back() : sent[random.below(sent.size())];
    const auto outcome = sessions.apply_once(batch, index, [&] {
      EXPECT_GT(batch.sequence, std::exchange(last_applied[batch.session], batch.sequence));
      return std::to_string(batch.sequence);
    });
    if (is_new || outcome.value()) EXPECT_EQ(outcome.value(), std::to_string(batch.sequence));
    refused += !outcome.value();
    ASSERT_LE(map.size(), 2 * sessions_max + 1);
  }
  EXPECT_GT(refused, 100u);
}

TEST(StoredTimers, AgreeWithAModel) {
  InMemoryMap map;
  StoredTimers timers(map);
  std::map<Bytes, int64_t> model;
  sim::SeededRandom random(1);
  for (int step = 0; step < 5000; ++step) {
    const Bytes name(random.below(12), 'n');
    const WallTime time{random.between(0, 20)};
    const uint64_t action = random.below(10);
    std::set<std::pair<int64_t, Bytes>> ordered;
    for (const auto& [each, us] : model) ordered.emplace(us, each);
    if (action < 4) {
      ASSERT_TRUE(timers.set(name, time, "for " + name));
      model[name] = time.us;
    } else if (action < 6) {
      ASSERT_TRUE(timers.cancel(name));
      model.erase(name);
    } else if (action < 7) {
      timers.load();
    } else if (action < 9) {
      ASSERT_EQ(timers.first().value(), model.empty() ? std::nullopt : std::optional(WallTime{ordered.begin()->first}));
    } else {
      std::vector<Bytes> due;
      for (const auto& [us, each] : ordered)
        if (us <= time.us && due.size() < 3) due.push_back(each);
      ASSERT_EQ(timers.due(time, 3).value(), due);
      for (const Bytes& each : due) {
        ASSERT_EQ(timers.take(each, {model[each] - 1}).value(), std::nullopt);
        ASSERT_EQ(timers.take(each, time).value(), "for " + each);
        model.erase(each);
      }
    }
    ASSERT_EQ(map.size(), 2 * model.size());
  }
}

TEST(StoredTimers, TakeAnyTimeButNotAnyName) {
  InMemoryMap map;
  StoredTimers timers(map);
  EXPECT_EQ(timers.set(Bytes(timer_name_bytes_max + 1, 'n'), {1}, "").error().code, ErrorCode::too_large);
  EXPECT_EQ(map.size(), 0u);
  ASSERT_TRUE(timers.set("last", {INT64_MAX}, ""));
  ASSERT_TRUE(timers.set("first", {INT64_MIN}, ""));
  EXPECT_TRUE(timers.due({-1}, 9).value().empty());
  EXPECT_EQ(timers.due({INT64_MAX}, 9).value(), (std::vector<Bytes>{"first", "last"}));
}

TEST(StoredOutbox, DeliversOnceAndInOrderAlthoughDeliveriesAndReceiptsAreRepeated) {
  InMemoryMap source_map, target_map;
  const Defects none;
  StoredOutbox source(source_map, none), target(target_map, none);
  sim::SeededRandom random(1);
  std::vector<Bytes> added, executed;
  std::vector<Delivery> deliveries(1);
  std::vector<uint64_t> receipts(1);
  const auto execute = [&](BytesView command) { executed.emplace_back(command); };
  for (int step = 0; step < 3000 || !source.targets().empty(); ++step) {
    const Bytes command = std::to_string(step);
    if (step < 3000 && source.add(5, command, 2000)) added.push_back(command);
    if (random.chance(0.3)) ASSERT_TRUE(source.read(5, deliveries.emplace_back()));
    const auto recent = [&](size_t count) { return count - 1 - random.below(std::min<size_t>(count, 5)); };
    if (random.chance(0.3)) receipts.push_back(target.receive(deliveries[recent(deliveries.size())], execute).value());
    if (random.chance(0.3)) ASSERT_TRUE(source.remove(5, receipts[recent(receipts.size())]));
    if (random.chance(0.1)) ASSERT_TRUE(source.load());
    ASSERT_LE(source_map.size(), 2000 / weight_of("") + 1);
  }
  EXPECT_EQ(executed, added);
  EXPECT_GT(added.size(), 1000u);
  EXPECT_LT(added.size(), 3000u) << "the outbox was never full";
  EXPECT_EQ(source_map.size(), 1u);
}

TEST(RecentChanges, SayWhenTheyHaveForgotten) {
  RecentChanges changes;
  changes.reset(10);
  EXPECT_EQ(changes.after(9), std::nullopt);
  changes.add(11, 2);
  changes.add(12, 1);
  changes.add(12, 1);
  EXPECT_EQ(changes.after(10), (std::vector<uint64_t>{1, 2}));
  EXPECT_EQ(changes.after(12), std::vector<uint64_t>());
  for (size_t i = 2; i < RecentChanges::changes_max; ++i) changes.add(13, 3);
  EXPECT_EQ(changes.after(10), std::nullopt);
  EXPECT_EQ(changes.after(11), (std::vector<uint64_t>{1, 3}));
}

}  // namespace parts_test
}  // namespace asterism::group_set
