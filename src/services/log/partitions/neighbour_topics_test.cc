#include "services/log/partitions/neighbour_topics.h"

#include "services/log/kafka/test_broker.h"
#include "services/log/records/partitioner.h"

namespace asterism::log {
namespace neighbour_topics_test {

TEST(NeighbourTopics, RecordsComeBackInOrderFromThePartitionOfTheirKey) {
  kafka::TestBroker broker;
  NeighbourTopics topics(broker.node().log());
  kafka::CreateTopicsRequest request;
  request.topics.push_back({"t", 3, 1, {}, {}});
  broker.ask<kafka::CreateTopicsResponse>(request);
  constexpr uint64_t count = 3000;
  std::vector<TopicAccess::Record> records;
  records.reserve(count);
  for (uint64_t i = 0; i < count; ++i) records.push_back({.key = "key", .value = fmt::format("{:1000}", i)});
  ASSERT_TRUE(broker.run(topics.append("", "t", records), 0));

  const size_t partition = kafka::partition_of("key", 3);
  EXPECT_EQ(broker.run(topics.offsets("", "t"), 0).value().at(partition).end, count);
  size_t pages = 0;
  for (uint64_t next = 7; next < count; ++pages) {
    const auto page = broker.run(topics.read("", "t", static_cast<int32_t>(partition), next), 0).value();
    for (const TopicAccess::Record& record : page.records) {
      ASSERT_EQ(record.offset, next);
      ASSERT_EQ(record.value, records[next++].value);
    }
    ASSERT_EQ(page.next, next);
  }
  EXPECT_GT(pages, 1u);
  EXPECT_EQ(broker.run(topics.read("", "t", 0, count + 1), 0).error().code, ErrorCode::invalid_argument);
  EXPECT_EQ(broker.run(topics.read("", "t", 3, 0), 0).error().code, ErrorCode::not_found);
}

TEST(NeighbourTopics, RejectAWriterOfAnEarlierEpoch) {
  kafka::TestBroker broker;
  NeighbourTopics topics(broker.node().log());
  int confirmations = 0;
  const auto append = [&](uint64_t epoch, Status confirmed = {}) {
    const auto confirm = [&] {
      ++confirmations;
      return finished<Status>(confirmed);
    };
    return broker.run(topics.append("", "t", {{.key = "k", .value = "v"}}, {"writer", epoch, confirm}), 0);
  };
  EXPECT_EQ(append(4, fenced_off("writer")).error().code, ErrorCode::wrong_epoch);
  EXPECT_TRUE(append(5));
  EXPECT_TRUE(append(5));
  EXPECT_TRUE(append(6));
  EXPECT_EQ(append(5).error().code, ErrorCode::wrong_epoch);
  EXPECT_EQ(confirmations, 3);
  uint64_t records = 0;
  const auto partitions = broker.run(topics.offsets("", "t"), 0);
  for (const TopicAccess::Offsets& each : partitions.value()) records += each.end;
  EXPECT_EQ(records, 3u);
}

TEST(NeighbourTopics, NeedThePermissionsOfTheirUser) {
  kafka::TestBroker broker(true);
  NeighbourTopics topics(broker.node().log());
  const std::vector<TopicAccess::Record> one{{.value = "v"}};
  Role bob;
  bob.name = "bob";
  bob.login = true;
  ASSERT_TRUE(broker.run(
      broker.node().metadata.propose(AccessState::section_name, AccessState::create(bob), Instant::never()), 0));
  for (const char* user : {"bob", "nobody"})
    EXPECT_EQ(broker.run(topics.append(user, "t", one), 0).error().code, ErrorCode::unauthorized);
  EXPECT_EQ(broker.run(topics.offsets("ada", "t"), 0).error().code, ErrorCode::not_found);
  EXPECT_TRUE(broker.run(topics.append("ada", "t", one), 0));
  EXPECT_EQ(broker.run(topics.read("bob", "t", 0, 0), 0).error().code, ErrorCode::unauthorized);
  EXPECT_EQ(broker.run(topics.read("ada", "t", 0, 0), 0).value().records.size(), 1u);
}

}  // namespace neighbour_topics_test
}  // namespace asterism::log
