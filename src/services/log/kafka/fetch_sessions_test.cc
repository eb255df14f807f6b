#include "services/log/kafka/fetch_sessions.h"

#include <gtest/gtest.h>

namespace asterism::kafka {
namespace fetch_sessions_test {

constexpr Instant start{1'000'000'000};

FetchRequest request(int32_t session, int32_t epoch, std::vector<int32_t> partitions = {}) {
  FetchRequest request;
  request.session_id = session;
  request.session_epoch = epoch;
  if (partitions.empty()) return request;
  request.topics.push_back({"t", {}, {}});
  for (int32_t index : partitions) request.topics[0].partitions.emplace_back().partition = index;
  return request;
}

std::vector<int32_t> partitions(const auto& message) {
  std::vector<int32_t> found;
  for (const auto& topic : message.topics)
    for (const auto& each : topic.partitions)
      if constexpr (requires { each.index; })
        found.push_back(each.index);
      else
        found.push_back(each.partition);
  return found;
}

/// What a broker says to the request; the partition `with_records` has some.
FetchResponse answer(const FetchRequest& request, int32_t with_records = -1, int64_t end = 5) {
  FetchResponse response;
  response.topics.push_back({"t", {}, {}});
  for (int32_t index : partitions(request)) {
    auto& result = response.topics[0].partitions.emplace_back();
    result.index = index;
    result.high_watermark = end;
    if (index == with_records) result.records.pieces = {"records"};
  }
  return response;
}

TEST(FetchSessions, SayOnlyWhatChanged) {
  FetchSessions sessions;
  FetchRequest first = request(0, 0, {0, 1, 2});
  EXPECT_EQ(sessions.open(start, 7, first), Error::none);
  FetchResponse response = answer(first);
  sessions.close(first, response);
  EXPECT_EQ(response.session_id, 7);
  EXPECT_EQ(partitions(response), (std::vector<int32_t>{0, 1, 2}));

  FetchRequest second = request(7, 1);
  EXPECT_EQ(sessions.open(start, 8, second), Error::none);
  EXPECT_EQ(partitions(second), (std::vector<int32_t>{0, 1, 2}));
  response = answer(second, 1);
  sessions.close(second, response);
  EXPECT_EQ(partitions(response), std::vector<int32_t>{1});

  // Behind the one that had its turn; without one that is not wanted any more, and with a new one.
  FetchRequest third = request(7, 2, {3});
  third.forgotten.push_back({"t", {}, {0}});
  EXPECT_EQ(sessions.open(start, 9, third), Error::none);
  EXPECT_EQ(partitions(third), (std::vector<int32_t>{2, 3, 1}));
  response = answer(third, -1, 6);
  sessions.close(third, response);
  EXPECT_EQ(partitions(response), (std::vector<int32_t>{2, 3, 1}));
}

TEST(FetchSessions, AreRefusedWhereClientAndServerDiffer) {
  FetchSessions sessions;
  FetchRequest first = request(0, 0, {0});
  EXPECT_EQ(sessions.open(start, 7, first), Error::none);
  FetchRequest wrong = request(7, 2);
  EXPECT_EQ(sessions.open(start, 8, wrong), Error::invalid_fetch_session_epoch);
  FetchRequest unknown = request(9, 1);
  EXPECT_EQ(sessions.open(start, 8, unknown), Error::fetch_session_id_not_found);
  FetchRequest last = request(7, -1, {0});
  EXPECT_EQ(sessions.open(start, 8, last), Error::none);
  EXPECT_EQ(last.session_id, 0);
  EXPECT_EQ(sessions.partitions(), 0u);
}

TEST(FetchSessions, AreBounded) {
  FetchSessions sessions;
  for (size_t i = 0; i < FetchSessions::sessions_max + 1; ++i) {
    FetchRequest each = request(0, 0, {0});
    EXPECT_EQ(sessions.open(start, static_cast<int32_t>(i) + 1, each), Error::none);
    EXPECT_EQ(each.session_id != 0, i < FetchSessions::sessions_max);
  }
  FetchRequest later = request(0, 0, {0});
  EXPECT_EQ(sessions.open(start + FetchSessions::idle_limit, 5'000, later), Error::none);
  EXPECT_EQ(later.session_id, 5'000);
  EXPECT_EQ(sessions.partitions(), FetchSessions::sessions_max);

  FetchSessions others;
  FetchRequest small = request(0, 0, {0});
  EXPECT_EQ(others.open(start, 1, small), Error::none);
  FetchRequest grows = request(1, 1, std::vector<int32_t>(FetchSessions::partitions_max + 1));
  for (size_t i = 0; i < grows.topics[0].partitions.size(); ++i)
    grows.topics[0].partitions[i].partition = static_cast<int32_t>(i);
  EXPECT_EQ(others.open(start, 2, grows), Error::fetch_session_id_not_found);
  EXPECT_EQ(others.partitions(), 0u);
}

}  // namespace fetch_sessions_test
}  // namespace asterism::kafka
