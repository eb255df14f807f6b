#include "services/log/service/log_report.h"

#include <gtest/gtest.h>

#include "services/log/kafka/test_broker.h"

namespace asterism::log {
namespace log_report_test {

TEST(LogReport, NamesThatAreNoTextBreakNothing) {
  kafka::TestBroker broker;
  LogReport report(broker.node().log());
  kafka::CreateTopicsRequest creation;
  creation.topics.push_back({"t", 2, 1, {}, {}});
  broker.ask<kafka::CreateTopicsResponse>(creation);
  const std::string group = "caf\xe9";
  broker.ask<kafka::FindCoordinatorResponse>(kafka::FindCoordinatorRequest{kafka::CoordinatorKind::group, {group}});
  kafka::OffsetCommitRequest commit;
  commit.group_id = group;
  commit.topics.push_back({"t", {{0, 0, -1, {}}}});
  const auto committed = broker.ask<kafka::OffsetCommitResponse>(commit);
  ASSERT_EQ(committed.topics.at(0).partitions.at(0).error, kafka::Error::none);

  const auto collect = [](LogReport& from, Instant until) -> Task<Result<boost::json::object>> {
    co_return co_await from.collect(until, [](std::string_view) { return true; });
  };
  const auto shown = broker.run(collect(report, broker.node().log().context().executor.now() + 10s), 0);
  ASSERT_TRUE(shown);
  EXPECT_EQ(shown->at("topics").at(0).at("leaderless").as_int64(), 0);
  EXPECT_EQ(shown->at("groups").at(0).at("name").as_string(), "caf\xef\xbf\xbd");
}

}  // namespace log_report_test
}  // namespace asterism::log
