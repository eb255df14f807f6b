#include "services/log/shares/share_partition.h"

#include <gmock/gmock.h>

#include "services/log/group_settings.h"

namespace asterism::log {
namespace share_partition_test {

using enum Acknowledgement;
using Ranges = std::vector<AcquiredRange>;

class SharedRecords : public ::testing::Test {
 protected:
  Ranges take(SharePartition::Holder holder, int64_t count,
              const std::vector<SharePartition::Batch>& batches = {{0, 10}}, bool whole_batches = false) {
    state_.tidy(now_, log_start_, 3);
    SharePartition::Taking taking{holder, now_ + 30s, count, whole_batches, pending_max_, 3};
    for (const SharePartition::Batch& batch : batches)
      if (!taking.is_done) state_.offer(batch, taking);
    return taking.acquired;
  }
  LogError say(SharePartition::Holder holder, const std::vector<AcknowledgedRange>& ranges) {
    state_.tidy(now_, log_start_, 3);
    return state_.acknowledge(holder, ranges, now_ + 30s, {.fetchers = fetchers_, .until = now_ + 3s});
  }
  void fail_over() { state_ = SharePartition(state_.start(), state_.encode()); }

  SharePartition state_{0};
  Instant now_{1};
  uint64_t log_start_ = 0;
  size_t pending_max_ = 100;
  std::set<SharePartition::Holder> fetchers_;
};

TEST_F(SharedRecords, HaveOneHolderAtATime) {
  EXPECT_EQ(take(1, 4), (Ranges{{0, 3, 1}}));
  EXPECT_EQ(take(2, 2, {{0, 10}, {10, 20}}, true), (Ranges{{4, 9, 1}}));
  EXPECT_EQ(say(2, {{3, 4, {accept}}}), LogError::record_not_held);
  EXPECT_EQ(say(1, {{0, 3, {accept, release, reject, accept}}}), LogError::none);
  EXPECT_EQ(say(1, {{0, 0, {accept}}}), LogError::record_not_held);
  EXPECT_EQ(state_.start(), 1u);
  EXPECT_EQ(state_.lag(0, 20), 17u);
  EXPECT_EQ(take(3, 2, {{0, 10}, {10, 20}}), (Ranges{{1, 1, 2}, {10, 10, 1}}));
}

TEST_F(SharedRecords, GoFirstToAHolderThatHasNotReleasedThem) {
  fetchers_ = {1, 2, 3};
  EXPECT_EQ(take(1, 1), (Ranges{{0, 0, 1}}));
  EXPECT_EQ(say(1, {{0, 0, {release}}}), LogError::none);
  EXPECT_EQ(state_.wanted(100, 1), 1u);
  EXPECT_EQ(take(1, 1), (Ranges{{1, 1, 1}}));
  EXPECT_EQ(take(2, 1), (Ranges{{0, 0, 2}}));
  EXPECT_EQ(say(2, {{0, 0, {release}}}), LogError::none);
  EXPECT_EQ(take(1, 1), (Ranges{{2, 2, 1}}));
  now_ = now_ + 3s;
  EXPECT_EQ(take(1, 1), (Ranges{{0, 0, 3}}));
  EXPECT_EQ(say(1, {{0, 0, {release}}}), LogError::none);
  EXPECT_EQ(state_.tidy(now_, 0, 3), std::vector<uint64_t>{0});
}

TEST_F(SharedRecords, ComeBackAtOnceToTheOnlyHolder) {
  fetchers_ = {1};
  take(1, 1);
  EXPECT_EQ(say(1, {{0, 0, {release}}}), LogError::none);
  EXPECT_EQ(take(1, 1), (Ranges{{0, 0, 2}}));
}

TEST_F(SharedRecords, ComeAgainWhenALockExpiresUnlessItIsRenewed) {
  take(1, 2);
  now_ = now_ + 20s;
  EXPECT_EQ(say(1, {{1, 1, {renew}}}), LogError::none);
  now_ = now_ + 20s;
  EXPECT_EQ(say(1, {{0, 0, {accept}}}), LogError::record_not_held);
  EXPECT_EQ(take(2, 2), (Ranges{{0, 0, 2}, {2, 2, 1}}));
  EXPECT_EQ(say(1, {{1, 1, {accept}}}), LogError::none);
}

TEST_F(SharedRecords, KeepTheirCountsAtANewLeaderAndGoAloneTheLastTime) {
  take(1, 10);
  ASSERT_EQ(say(1, {{0, 1, {accept}}, {4, 8, {accept}}}), LogError::none);
  fail_over();
  EXPECT_EQ(take(2, 10), (Ranges{{2, 3, 2}, {9, 9, 2}}));
  fail_over();
  for (const int64_t offset : {2, 3, 9}) EXPECT_EQ(take(3, 10), (Ranges{{offset, offset, 3}}));
  state_.release(3);
  EXPECT_EQ(take(4, 10), Ranges());
  EXPECT_EQ(state_.start(), 10u);
  EXPECT_EQ(state_.encode(), "");
}

TEST_F(SharedRecords, PassOverOffsetsWithoutARecord) {
  using Offsets = std::vector<uint64_t>;
  EXPECT_EQ(take(1, 10, {{0, 5, Offsets()}, {5, 1'000'000'000, Offsets{7, 8, 900}}}),
            (Ranges{{7, 8, 1}, {900, 900, 1}}));
  EXPECT_EQ(state_.next(), 1'000'000'000u);
  state_.release(1);
  EXPECT_EQ(take(1, 10, {{0, 1'000'000'000, Offsets{8}}}), (Ranges{{8, 8, 2}}));
  EXPECT_EQ(say(1, {{7, 9, {gap, accept, gap}}}), LogError::none);
  EXPECT_EQ(state_.pending(), 0u);
}

TEST_F(SharedRecords, AreGivenUpWhenRetentionPassesThemUnlessLocked) {
  take(1, 2);
  take(2, 2);
  state_.release(2);
  log_start_ = 8;
  EXPECT_EQ(take(3, 10), (Ranges{{8, 9, 1}}));
  EXPECT_EQ(state_.lag(8, 10), 2u);
  EXPECT_EQ(say(1, {{0, 1, {accept}}}), LogError::none);
  EXPECT_EQ(state_.start(), 8u);
}

TEST_F(SharedRecords, AreBoundedAndOneThatIsStuckHoldsUpNoOther) {
  pending_max_ = 3;
  EXPECT_EQ(take(1, 10, {{0, 10}}, true), (Ranges{{0, 2, 1}}));
  EXPECT_EQ(state_.wanted(3), std::nullopt);
  ASSERT_EQ(say(1, {{1, 2, {accept}}}), LogError::none);
  EXPECT_EQ(take(1, 10), (Ranges{{3, 4, 1}}));
}

TEST_F(SharedRecords, StayAsTheyAreAfterMalformedAcknowledgements) {
  take(1, 5);
  const AcknowledgedRange good{0, 0, {accept}};
  for (const AcknowledgedRange& bad : std::vector<AcknowledgedRange>{good,
                                                                     {-1, 2, {accept}},
                                                                     {3, 2, {accept}},
                                                                     {1, 3, {accept, accept}},
                                                                     {1, 1, {}},
                                                                     {1, 1, {Acknowledgement{5}}}})
    EXPECT_EQ(say(1, {good, bad}), LogError::invalid_acknowledgement);
  EXPECT_EQ(say(1, {good, {1, INT64_MAX, {accept}}}), LogError::record_not_held);
  EXPECT_EQ(state_.pending(), 5u);
}

TEST_F(SharedRecords, HaveAStoredFormThatStays) {
  take(1, 6);
  ASSERT_EQ(say(1, {{0, 0, {accept}}, {3, 3, {accept}}, {5, 5, {release}}}), LogError::none);
  take(1, 1);
  EXPECT_EQ(to_hex(state_.encode()), "05000201010101000102");
  for (const BytesView malformed : {"\x05\x01", "\x05\x04\x04\x01", "\x85"})
    EXPECT_EQ(SharePartition(7, malformed).next(), 7u);
}

TEST(ShareSettings, AreCheckedAndRead) {
  const auto reset = [](const char* value) { return SettingValues{{"share.auto.offset.reset", value}}; };
  EXPECT_EQ(ShareSettings::of({}).reset, ShareSettings::Reset::latest);
  EXPECT_EQ(ShareSettings::of(reset("EARLIEST")).reset, ShareSettings::Reset::earliest);
  EXPECT_EQ(ShareSettings::of(reset("by_duration:P1DT2H3M4.5S")).reset_age_ms, 93'784'500);
  EXPECT_EQ(ShareSettings::of(reset("by_duration:PT5M")).reset_age_ms, 300'000);
  for (const char* bad : {"none", "by_duration", "by_duration:P", "by_duration:PT", "by_duration:P5M",
                          "by_duration:-P1D", "by_duration:PTS"})
    EXPECT_FALSE(GroupSettings::check(reset(bad))) << bad;
  EXPECT_FALSE(GroupSettings::check({{"share.isolation.level", "serializable"}}));
  EXPECT_FALSE(GroupSettings::check({{"share.delivery.count.limit", "1"}}));
  EXPECT_FALSE(GroupSettings::check({{"share.heartbeat.interval.ms", "45000"}}));
}

}  // namespace share_partition_test
}  // namespace asterism::log
