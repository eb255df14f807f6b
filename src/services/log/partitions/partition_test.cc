// Calls of a partition that are destroyed while they wait, as those of an application that is stopped.
#include <gtest/gtest.h>

#include "engine/runtime/test_cancel.h"
#include "services/log/defects.h"
#include "services/log/kafka/test_broker.h"

namespace asterism::log {
namespace partition_test {

Task<Status> append_one(std::shared_ptr<Partition> partition, Instant deadline) {
  auto appending = co_await partition->append(kafka::write_batch({{}}), TopicSettings::of({}), deadline);
  if (!appending || !co_await partition->finish(**appending, deadline)) co_return fail(ErrorCode::io, "refused");
  co_return Status();
}

/// The first call holds the turn while the new leader becomes ready. Errors: timeout where the third never gets it.
Task<Result<bool>> cancel_second_of_three(kafka::TestNode& node, size_t point) {
  const Instant deadline = node.ports.executor.now() + 10s;
  CO_TRY(const Topic* topic, co_await node.log().create({"events", 1, 1, {}}, deadline));
  const auto partition = node.log().partition(*topic, 0);
  while (!partition->leads()) co_await sleep_for(10us);
  // Nothing else runs meanwhile, so the first call does not get beyond its wait.
  Executor alone(node.ports.executor.clock());
  TaskGroup first(alone);
  first.spawn(detail::without_result(append_one(partition, deadline)));
  while (!alone.idle()) alone.run(1);
  Timer end_first(node.ports.executor);
  end_first.arm(node.ports.executor.now() + 1ms, [&] { first.cancel(); });
  const bool cancelled = co_await cancel_at(point, append_one(partition, deadline));
  CO_TRY_STATUS(co_await with_deadline(deadline, append_one(partition, deadline)));
  co_return cancelled;
}

TEST(Partition, ACancelledAppendGivesUpItsTurn) {
  for_each_cancel_point([](size_t point) {
    kafka::TestBroker broker;
    const Result<bool> cancelled = broker.run(cancel_second_of_three(broker.node(), point), 0);
    EXPECT_TRUE(cancelled) << cancelled.error().to_string();
    return cancelled.value_or(false);
  });
}

TEST(Partition, AnAbandonedTurnIsFound) {
  Defects defects;
  defects.plant(defect::keep_abandoned_turn);
  kafka::TestBroker broker(false, defects);
  const Result<bool> cancelled = broker.run(cancel_second_of_three(broker.node(), 0), 0);
  ASSERT_FALSE(cancelled);
  EXPECT_EQ(cancelled.error().code, ErrorCode::timeout);
}

Task<Result<bool>> cancel_first_read(kafka::TestNode& node, size_t point) {
  group::KeptLog log(node.log_files, node.ports.executor, {.directory = "log/7"},
                     [](BytesView) { return group::EntryShape{}; });
  const bool cancelled = co_await cancel_at(point, log.read(0, 1));
  CO_TRY(std::ignore, co_await with_timeout(10s, log.read(0, 1)));
  co_return cancelled;
}

TEST(Partition, ItsFilesOpenAfterTheFirstReaderWasCancelled) {
  kafka::TestBroker broker;
  for_each_cancel_point([&](size_t point) {
    const Result<bool> cancelled = broker.run(cancel_first_read(broker.node(), point), 0);
    EXPECT_TRUE(cancelled) << cancelled.error().to_string();
    return cancelled.value_or(false);
  });
}

}  // namespace partition_test
}  // namespace asterism::log
