#include "services/jobs/records/schedule.h"

#include <gtest/gtest.h>

namespace asterism::jobs {
namespace {

/// A job of three map tasks, whose inputs lie on the nodes 3, 2 and 1, and one reduce task.
struct ScheduleTest : testing::Test {
  ScheduleTest() { submit("first").value(); }

  Result<uint64_t> apply(proto::Change::Kind kind, proto::Change change = {}, uint64_t job = 1) {
    change.set_format(table_format);
    change.set_kind(kind);
    change.set_job(job);
    return table.apply(change);
  }
  Result<uint64_t> submit(const std::string& request) {
    proto::Change change;
    proto::Job& job = *change.mutable_submission()->mutable_job();
    job.set_request(request);
    job.set_output("/" + request);
    job.set_reduces(1);
    job.set_map_attempts(2);
    job.set_reduce_attempts(2);
    for (const uint32_t node : {3, 2, 1}) change.mutable_submission()->add_splits()->add_nodes(node);
    return apply(proto::Change::SUBMIT, change);
  }
  const LiveJob& live() { return table.live().value()->at(1); }
  void end(proto::Attempt attempt, proto::Attempt::Outcome outcome = proto::Attempt::SUCCEEDED) {
    attempt.set_id(++attempts);
    attempt.set_outcome(outcome);
    attempt.set_milliseconds(1000);
    for (const uint32_t node : {1, 2}) attempt.add_copies()->set_node(node);
    proto::Change change;
    *change.add_attempts() = attempt;
    apply(proto::Change::RECORD, change).value();
    table.reload();
  }
  /// "m0@3 m1@2 ".
  std::string start(std::initializer_list<uint32_t> up) {
    nodes.clear();
    for (const uint32_t node : up) nodes[node].set_slots(1);
    return start_more();
  }
  std::string start_more() {
    started = schedule(live(), {}, {}, 10, nodes);
    std::string text;
    for (const proto::Attempt& attempt : started)
      text += fmt::format("{}@{} ", task_name(live().job, attempt.task()), attempt.node());
    return text;
  }
  void end_maps() {
    start({1, 2, 3});
    for (const proto::Attempt& attempt : started) end(attempt);
  }

  InMemoryMap map;
  JobTable table{map, {}};
  NodeReports nodes;
  std::vector<proto::Attempt> started;
  uint64_t attempts = 0;
};

TEST_F(ScheduleTest, MapTasksRunWhereTheirInputLies) {
  EXPECT_EQ(start({1, 2, 3}), "m0@3 m1@2 m2@1 ");
  EXPECT_EQ(start_more(), "");
}

TEST_F(ScheduleTest, MapTasksRunAgainOnlyWithoutAnyCopy) {
  end_maps();
  EXPECT_EQ(start({2, 3}), "r0@2 ");
  proto::Attempt reduce = started[0];
  proto::Loss& loss = *reduce.add_losses();
  loss.set_task(1);
  loss.set_attempt(live().tasks[1].done().attempt());
  loss.set_node(2);
  end(reduce, proto::Attempt::INTERRUPTED);
  EXPECT_EQ(start({1, 2, 3}), "r0@1 ");
  EXPECT_EQ(start({2, 3}), "m1@2 ");
  end(started[0]);
  EXPECT_EQ(start({2, 3}), "r0@2 ");
  EXPECT_EQ(live().job.maps_done(), 3U);
}

TEST_F(ScheduleTest, ASlowTaskStartsElsewhereAndTheFirstSuccessCounts) {
  start({1, 2, 3});
  const proto::Attempt slow = started[0];
  end(started[1]);
  end(started[2]);
  nodes[1].clear_attempts();
  nodes[3].set_slots(2);
  nodes[3].mutable_attempts(0)->set_milliseconds(1500);
  EXPECT_EQ(start_more(), "");
  nodes[3].mutable_attempts(0)->set_milliseconds(6000);
  EXPECT_TRUE(schedule(live(), {}, {0}, 10, nodes).empty());
  EXPECT_EQ(start_more(), "m0@1 ");
  end(started[0]);
  EXPECT_TRUE(is_obsolete(live(), slow));
  end(slow);
  end(slow, proto::Attempt::FATAL);
  EXPECT_EQ(live().tasks[0].node(), 1U);
  EXPECT_EQ(live().job.state(), proto::Job::RUNNING);
}

TEST_F(ScheduleTest, TheEstimateFollowsThePaceOfThePhase) {
  start({1, 2, 3});
  EXPECT_EQ(remaining_time(live(), nodes, 1'000'000), std::nullopt);
  for (auto& [node, report] : nodes) report.mutable_attempts(0)->set_progress(0.25);
  // 3 s of mapping, and half of 4 s on one slot instead of three.
  EXPECT_EQ(remaining_time(live(), nodes, 1'000'000), 9s);
  end_maps();
  start({1});
  nodes[1].mutable_attempts(0)->set_progress(0.5);
  EXPECT_EQ(remaining_time(live(), nodes, 2'000'000), 2s);
}

TEST_F(ScheduleTest, AFormerCoordinatorCannotFailASealedJob) {
  proto::Change seal, failure;
  seal.set_sealed(7);
  failure.set_error("the parts are gone");
  EXPECT_EQ(apply(proto::Change::SEAL, seal).value(), 7U);
  seal.set_sealed(8);
  EXPECT_EQ(apply(proto::Change::SEAL, seal).value(), 7U);
  apply(proto::Change::FINISH, failure).value();
  EXPECT_FALSE(apply(proto::Change::KILL));
  EXPECT_EQ(live().job.state(), proto::Job::RUNNING);
}

TEST_F(ScheduleTest, TheTableIsBoundedAndKeepsLiveJobs) {
  EXPECT_EQ(submit("first").value(), 1U);
  for (size_t i = 0; i < kept_jobs_max + 5; ++i) {
    const uint64_t id = submit(std::to_string(i)).value();
    apply(proto::Change::KILL, {}, id).value();
    apply(proto::Change::CLEAN, {}, id).value();
  }
  EXPECT_EQ(table.jobs().value().size(), kept_jobs_max);
  EXPECT_EQ(map.size(), 1 + 2 * kept_jobs_max + 3);
  for (size_t i = 1; i < live_jobs_max; ++i) submit(fmt::format("live {}", i)).value();
  EXPECT_EQ(submit("one more").error().code, ErrorCode::overloaded);
}

}  // namespace
}  // namespace asterism::jobs
