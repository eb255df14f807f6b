#include "node/backup_schedule.h"

#include <gtest/gtest.h>

namespace asterism::backup_schedule_test {

WallTime at(Duration time) { return {time / 1us}; }

const BackupSchedule hourly{.folder = "s3://vault/shop",
                            .every_s = 3600,
                            .keep = 7,
                            .is_new_cluster = true,
                            .variables = {{"AWS_REGION", "r"}}};
const std::vector<NodeId> three{NodeId{1}, NodeId{2}, NodeId{4}};

struct ScheduleOfBackups : testing::Test {
  ScheduleOfBackups() { EXPECT_TRUE(apply(BackupScheduleSection::set(hourly, at(0s)))); }

  bool apply(const Bytes& command) { return section.apply(++index, command).has_value(); }
  const ScheduleState& state() const { return section.state().value(); }
  /// Takes 10 s.
  void run(Duration begun, std::string error = "") {
    const ScheduledRun done{
        .node = state().next_node(three), .begun = at(begun), .ended = at(begun + 10s), .error = std::move(error)};
    EXPECT_TRUE(apply(BackupScheduleSection::begin_run(state().version, done)));
    EXPECT_TRUE(apply(BackupScheduleSection::end_run(state().version, done)));
  }

  BackupScheduleSection section;
  uint64_t index = 0;
};

TEST_F(ScheduleOfBackups, IsDueAtOnceAndThenAnIntervalAfterTheLastBegin) {
  EXPECT_EQ(state().time_to_next_run(at(0s)), 0s);
  run(24h);
  EXPECT_FALSE(state().schedule.is_new_cluster);
  EXPECT_EQ(state().time_to_next_run(at(24h + 20min)), 40min);
  EXPECT_EQ(state().time_to_next_run(at(25h + 1s)), 0s);
  EXPECT_EQ(state().time_to_next_run(at(1h)), 0s) << "the clock was set back";
  EXPECT_FALSE(state().is_overdue(at(26h + 1min)));
  EXPECT_TRUE(state().is_overdue(at(26h + 2min)));
}

TEST_F(ScheduleOfBackups, FailuresMoveOnToTheNextNodeAfterGrowingPauses) {
  run(0s);
  EXPECT_EQ(state().next_node(three), NodeId{1});
  EXPECT_EQ(state().next_node({NodeId{2}, NodeId{4}}), NodeId{2});
  const std::pair<Duration, uint32_t> expected[] = {{5s, 2}, {10s, 4}, {20s, 1}};
  for (const auto& [pause, node] : expected) {
    run(1h, "refused");
    EXPECT_EQ(state().time_to_next_run(at(1h + 10s)), pause);
    EXPECT_EQ(state().next_node(three), NodeId{node});
  }
  for (int more = 0; more < 100; ++more) run(1h, "refused");
  EXPECT_EQ(state().time_to_next_run(at(1h + 10s)), 1h);
  EXPECT_EQ(state().age(at(2h)), 2h);
  run(3h);
  EXPECT_EQ(state().failures, 0u);
}

TEST_F(ScheduleOfBackups, OneRunAtATimeAndNoLateReport) {
  const uint64_t idle = state().version;
  ASSERT_TRUE(apply(BackupScheduleSection::begin_run(idle, {.node = NodeId{1}})));
  const uint64_t running = state().version;
  EXPECT_FALSE(apply(BackupScheduleSection::begin_run(idle, {.node = NodeId{2}})));
  EXPECT_FALSE(apply(BackupScheduleSection::begin_run(running, {.node = NodeId{2}})));
  ASSERT_TRUE(apply(BackupScheduleSection::set(hourly, at(1s))));
  ASSERT_TRUE(apply(BackupScheduleSection::begin_run(state().version, {.node = NodeId{1}})));
  EXPECT_FALSE(apply(BackupScheduleSection::end_run(running, {.node = NodeId{1}})));
}

TEST_F(ScheduleOfBackups, ASnapshotHasAllAndIsEmptyWithoutASchedule) {
  run(0s);
  run(1h, "refused");
  ASSERT_TRUE(apply(BackupScheduleSection::begin_run(state().version, {.node = NodeId{2}})));
  const Bytes snapshot = section.snapshot();
  BackupScheduleSection copy;
  for (size_t size = 1; size < snapshot.size(); ++size) EXPECT_FALSE(copy.restore(snapshot.substr(0, size))) << size;
  ASSERT_TRUE(copy.restore(snapshot));
  EXPECT_TRUE(copy.state() == section.state());
  ASSERT_TRUE(apply(BackupScheduleSection::remove()));
  EXPECT_EQ(section.snapshot(), "");
  EXPECT_FALSE(apply(BackupScheduleSection::remove()));
}

TEST_F(ScheduleOfBackups, TakesNoOptionAsItsFolderAndNoOtherVariable) {
  EXPECT_FALSE(apply(BackupScheduleSection::set({.folder = "--delete=1", .every_s = 1}, at(0s))));
  EXPECT_FALSE(apply(BackupScheduleSection::set({.folder = "/b", .every_s = 0}, at(0s))));
  EXPECT_FALSE(apply(BackupScheduleSection::set({.folder = "/b", .every_s = 1, .variables = {{"PATH", "/"}}}, at(0s))));
  EXPECT_TRUE(state().schedule == hourly);
}

}  // namespace asterism::backup_schedule_test
