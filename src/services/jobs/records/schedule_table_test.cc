#include "services/jobs/records/schedule_table.h"

#include <gtest/gtest.h>

#include "services/jobs/records/job_table.h"

namespace asterism::jobs {
namespace schedule_table_test {

constexpr int64_t second = 1'000'000;

/// A schedule of two steps, every minute.
struct Schedules : testing::Test {
  Schedules() { add("first", "/out").value(); }

  Result<uint64_t> apply(proto::Change::Kind kind, uint64_t id, proto::Change change = {}) {
    change.set_format(table_format);
    change.set_kind(kind);
    change.set_job(id);
    change.set_now_us(now_us);
    return table.apply(change);
  }
  Result<uint64_t> add(const std::string& request, const std::string& output) {
    proto::Change change;
    change.mutable_schedule()->set_request(request);
    change.mutable_schedule()->set_every_ms(60'000);
    for (const std::string& each : {output, std::string("topic:t")}) {
      change.mutable_schedule()->add_steps()->set_output(each);
      change.add_steps();
    }
    return apply(proto::Change::ADD_SCHEDULE, 0, change);
  }
  Result<uint64_t> amend(const std::string& argument, const std::string& shape = "", int steps = 2) {
    proto::Change change;
    change.mutable_schedule()->set_every_ms(60'000);
    for (int step = 0; step < steps; ++step) {
      change.mutable_schedule()->add_steps()->set_shape(shape);
      change.add_steps()->mutable_job()->add_arguments(argument);
    }
    return apply(proto::Change::AMEND_SCHEDULE, 1, change);
  }
  proto::Schedule schedule() { return table.schedules().all().value().at(0); }
  uint64_t offset() {
    const proto::Position position = table.schedules().next_step(schedule()).value().position();
    return position.partitions().empty() ? 0 : position.partitions(0).offset();
  }
  /// A run with one reduce task, which reads up to `offset`.
  Result<uint64_t> submit(uint64_t version, uint64_t offset) {
    proto::Change change;
    proto::Job& job = *change.mutable_submission()->mutable_job();
    job.set_request(std::to_string(++requests));
    job.set_output("table:k.t");
    job.set_reduces(1);
    job.mutable_run()->set_schedule(1);
    job.mutable_run()->set_version(version);
    job.mutable_run()->set_totals_folder("/totals");
    change.mutable_submission()->mutable_position()->add_partitions()->set_offset(offset);
    return apply(proto::Change::SUBMIT, 0, change);
  }
  Result<uint64_t> pass(uint64_t version, const std::string& error = "") {
    proto::Change change;
    change.set_version(version);
    change.set_error(error);
    return apply(proto::Change::PASS_STEP, 1, change);
  }
  void succeed(uint64_t job, uint64_t attempt) {
    proto::Change change;
    change.add_attempts()->set_id(attempt);
    change.mutable_attempts(0)->set_outcome(proto::Attempt::SUCCEEDED);
    apply(proto::Change::RECORD, job, change).value();
    apply(proto::Change::FINISH, job).value();
    apply(proto::Change::CLEAN, job).value();
  }

  InMemoryMap map;
  JobTable table{map, {}};
  int64_t now_us = 1000 * second;
  int requests = 0;
};

TEST_F(Schedules, PositionAndTotalsAdvanceOnlyWithASuccess) {
  apply(proto::Change::KILL, submit(0, 10).value()).value();
  EXPECT_EQ(schedule().error(), "job 1 was killed");
  EXPECT_EQ(offset(), 0U);
  EXPECT_FALSE(schedule().steps(0).has_totals());
  succeed(submit(1, 20).value(), 77);
  EXPECT_EQ(schedule().step(), 1U);
  EXPECT_EQ(offset(), 0U);
  now_us += 5 * second;
  pass(2).value();
  EXPECT_EQ(offset(), 20U);
  EXPECT_EQ(schedule().steps(0).totals().job(), 2U);
  EXPECT_EQ(schedule().steps(0).totals().attempts(0), 77U);
  EXPECT_EQ(schedule().due_us(), now_us + 55 * second);
}

TEST_F(Schedules, ARestoredScheduleStandsWhereItsLastRunHadEnded) {
  succeed(submit(0, 10).value(), 77);
  pass(1).value();
  const uint64_t running = submit(2, 20).value();
  proto::Change saved = table.schedules().whole(1).value();
  const std::string folder = schedule().folder();
  succeed(running, 78);
  apply(proto::Change::STOP_SCHEDULE, 1).value();
  EXPECT_FALSE(table.schedules().whole(1));
  apply(proto::Change::FORGET_SCHEDULE, 1).value();
  saved.mutable_schedule()->set_id(7);
  EXPECT_EQ(apply(proto::Change::RESTORE_SCHEDULE, 0, saved), 7U);
  EXPECT_EQ(schedule().job(), 0U);
  EXPECT_EQ(schedule().folder(), folder);
  EXPECT_EQ(schedule().steps(0).totals().attempts(0), 77U);
  EXPECT_EQ(offset(), 10U);
  EXPECT_EQ(add("another", "/other"), 8U);
}

TEST_F(Schedules, AnOutdatedPlanIsRefused) {
  const uint64_t job = submit(0, 10).value();
  EXPECT_FALSE(submit(0, 11));
  EXPECT_FALSE(pass(0, "timeout"));
  succeed(job, 1);
  EXPECT_FALSE(submit(0, 12));
  EXPECT_EQ(table.jobs().value().size(), 1U);
}

TEST_F(Schedules, AnAmendmentKeepsPositionAndTotals) {
  const uint64_t running = submit(0, 10).value();
  amend("first").value();
  succeed(running, 77);
  pass(2).value();
  pass(3, "broken").value();
  EXPECT_FALSE(amend("wrong", "another shape"));
  EXPECT_FALSE(amend("wrong", "", 1));
  amend("second").value();
  EXPECT_FALSE(submit(4, 20)) << "it was planned with the former options";
  EXPECT_EQ(table.schedules().next_step(schedule()).value().job().arguments(0), "second");
  EXPECT_EQ(offset(), 10U);
  EXPECT_EQ(schedule().steps(0).totals().attempts(0), 77U);
  EXPECT_EQ(schedule().due_us(), now_us);
  apply(proto::Change::STOP_SCHEDULE, 1).value();
  EXPECT_FALSE(amend("late"));
}

TEST_F(Schedules, TimestampsGrowWhenTheClockGoesBack) {
  succeed(submit(0, 10).value(), 1);
  now_us -= 100 * second;
  succeed(submit(1, 10).value(), 2);
  EXPECT_GT(table.job(2).value().run().write_us(), table.job(1).value().run().write_us());
}

TEST_F(Schedules, PausesDoubleUpToTheInterval) {
  for (uint64_t version = 0; version < 100; ++version) {
    pass(version, "broken").value();
    EXPECT_EQ(schedule().due_us() - now_us, (version < 6 ? 1 << version : 60) * second);
  }
  pass(100).value();
  EXPECT_EQ(schedule().failures(), 0U);
  EXPECT_EQ(schedule().error(), "broken");
}

TEST_F(Schedules, RunsDoNotFillTheListOfJobs) {
  for (uint64_t version = 0; version < 30; ++version) succeed(submit(version, version).value(), 1);
  EXPECT_EQ(std::ssize(table.jobs().value()), kept_runs_max);
}

TEST_F(Schedules, AnOutputIsFreeOnceItsScheduleIsStopped) {
  EXPECT_EQ(add("first", "/out").value(), 1U);
  EXPECT_EQ(add("second", "/out").error().code, ErrorCode::already_exists);
  const uint64_t job = submit(0, 10).value();
  apply(proto::Change::STOP_SCHEDULE, 1).value();
  EXPECT_EQ(add("second", "/out").value(), 2U);
  EXPECT_FALSE(apply(proto::Change::FORGET_SCHEDULE, 1));
  apply(proto::Change::KILL, job).value();
  EXPECT_FALSE(submit(1, 10));
  apply(proto::Change::FORGET_SCHEDULE, 1).value();
  EXPECT_EQ(schedule().id(), 2U);
}

}  // namespace schedule_table_test
}  // namespace asterism::jobs
