// Offsets, times and epochs of partitions, as clients are told them.
#include <gtest/gtest.h>

#include "services/log/kafka/test_broker.h"
#include "services/log/records/record_batch.h"

namespace asterism::kafka {
namespace requests_data_test {

/// The topic "t" with one partition. The node keeps no batches in memory, so they are read from its files.
class KafkaPartition : public testing::Test {
 protected:
  void create(std::vector<CreateTopicsRequest::Config> configs = {}) {
    CreateTopicsRequest request;
    request.topics.push_back({"t", 1, 1, {}, std::move(configs)});
    ASSERT_EQ(broker.ask<CreateTopicsResponse>(request).topics.at(0).error, Error::none);
  }
  static Bytes batch_of(const std::vector<int64_t>& times) {
    std::vector<Record> records;
    records.reserve(times.size());
    for (const int64_t time : times) records.push_back({0, time, "key", "value", {}});
    return write_batch(records);
  }
  ProduceResponse::Partition produce(const Bytes& batch) {
    ProduceRequest request;
    request.acks = -1;
    request.topics.push_back({"t", {{0, {{BytesView(batch)}}}}});
    return broker.ask<ProduceResponse>(std::move(request)).topics.at(0).partitions.at(0);
  }
  void delete_before(int64_t offset) {
    DeleteRecordsRequest request;
    request.topics.push_back({"t", {{0, offset}}});
    ASSERT_EQ(broker.ask<DeleteRecordsResponse>(request).topics.at(0).partitions.at(0).error, Error::none);
  }
  ListOffsetsResponse::Partition offset_at(int64_t timestamp) {
    ListOffsetsRequest request;
    request.topics.push_back({"t", {{0, -1, timestamp}}});
    return broker.ask<ListOffsetsResponse>(request).topics.at(0).partitions.at(0);
  }
  int64_t now_ms() { return broker.node().context().clock.wall_now().us / 1000; }

  TestBroker broker;
};

TEST_F(KafkaPartition, OnlyBatchesAreFetchedAfterRecordsWereDeleted) {
  create();
  const Bytes batch = batch_of({1, 2});
  produce(batch);
  delete_before(1);
  produce(batch);
  FetchRequest request;
  request.topics.push_back({"t", {}, {{.fetch_offset = 1, .max_bytes = 1 << 20}}});
  const auto client = broker.connect();
  const auto fetched = broker.run(client->ask<FetchResponse>(request, broker.deadline(), 12));
  EXPECT_EQ(fetched.value().topics.at(0).partitions.at(0).records.size(), 2 * batch.size());
}

TEST_F(KafkaPartition, BatchesAreStoredInTheCodecOfTheirTopic) {
  create({{"compression.type", "lz4"}, {"max.message.bytes", "200000"}});
  Bytes noise;
  while (noise.size() < 100'000) ByteWriter(noise).u64_be(broker.node().context().random.next());
  const auto stored = [&](const Bytes& value, Compression codec, int32_t sequence) {
    Bytes batch = write_batch(std::vector<Record>{{0, 1, "key", value, {}}}, codec);
    number_batch(batch, 7, 0, sequence);
    const int64_t offset = produce(batch).base_offset;
    EXPECT_EQ(offset, sequence);
    EXPECT_EQ(produce(batch).base_offset, offset) << "a retry";
    FetchRequest request;
    request.topics.push_back({"t", {}, {{.fetch_offset = offset, .max_bytes = 1 << 20}}});
    const auto client = broker.connect();
    const auto fetched = broker.run(client->ask<FetchResponse>(request, broker.deadline(), 12));
    const BytesView read = fetched.value().topics.at(0).partitions.at(0).records.pieces.at(0);
    EXPECT_TRUE(read_records(read).value().at(0).value == value);
    return read_batch_header(read).value().compression;
  };
  EXPECT_EQ(stored("small", Compression::none, 0), Compression::lz4);
  EXPECT_EQ(stored(Bytes(1 << 20, 'v'), Compression::gzip, 1), Compression::lz4);
  EXPECT_EQ(stored(noise + noise + noise, Compression::zstd, 2), Compression::zstd) << "lz4 does not find the repeats";
}

TEST_F(KafkaPartition, WithoutMemoryAFetchIsShortAndDoesNotWaitForMore) {
  create();
  const Bytes value(300'000, 'v');
  const Bytes batch = write_batch(std::vector<Record>{{0, 1, "key", value, {}}});
  for (int i = 0; i < 10; ++i) produce(batch);
  FetchRequest request;
  request.max_wait_ms = 60'000;
  request.min_bytes = request.max_bytes = 2 << 20;
  request.topics.push_back({"t", {}, {{.fetch_offset = 0, .max_bytes = 2 << 20}}});
  const auto client = broker.connect();
  const int64_t asked_ms = now_ms();
  const auto fetched = broker.run(client->ask<FetchResponse>(request, broker.deadline(), 12));
  EXPECT_EQ(fetched.value().topics.at(0).partitions.at(0).records.size(), 3 * batch.size());
  EXPECT_LT(now_ms() - asked_ms, 1000);
}

TEST_F(KafkaPartition, TheLatestTimeIsFoundAmongTheRecordsThatAreLeft) {
  create({{"message.timestamp.after.max.ms", std::to_string(INT64_MAX)}});
  EXPECT_EQ(offset_at(max_timestamp).offset, -1);
  for (const auto& times : {std::vector<int64_t>{10, 90, 20}, {30}, {50, 70, 70}, {60}}) produce(batch_of(times));
  EXPECT_EQ(offset_at(max_timestamp).offset, 1);
  EXPECT_EQ(offset_at(max_timestamp).timestamp, 90);
  delete_before(2);
  EXPECT_EQ(offset_at(max_timestamp).offset, 5);
  EXPECT_EQ(offset_at(max_timestamp).timestamp, 70);
  EXPECT_EQ(offset_at(40).offset, 4);
  EXPECT_EQ(offset_at(80).offset, -1);
  produce(batch_of({INT64_MAX}));
  EXPECT_EQ(offset_at(max_timestamp).offset, 8);
  delete_before(9);
  EXPECT_EQ(offset_at(max_timestamp).offset, -1);
}

TEST_F(KafkaPartition, OtherNegativeTimesNamePlacesOrAreRefused) {
  create();
  produce(batch_of({1, 2, 3}));
  delete_before(1);
  EXPECT_EQ(offset_at(earliest_local_timestamp).offset, 1);
  EXPECT_EQ(offset_at(latest_tiered_timestamp).error, Error::none);
  EXPECT_EQ(offset_at(latest_tiered_timestamp).offset, -1);
  EXPECT_EQ(offset_at(-6).error, Error::unsupported_version);
  EXPECT_EQ(offset_at(INT64_MIN).error, Error::unsupported_version);
}

TEST_F(KafkaPartition, TimesAreFoundWhereTheProducerLeftThemOutOfTheHeader) {
  create();
  Bytes batch = batch_of({10, 20});
  set_max_timestamp(batch, -1);
  produce(batch);
  EXPECT_EQ(offset_at(15).offset, 1);
}

TEST_F(KafkaPartition, ProducersAreToldTheLogAppendTimeAlsoOfARetry) {
  create({{"message.timestamp.type", "LogAppendTime"}});
  Bytes batch = batch_of({1});
  number_batch(batch, 7, 0, 0);
  const int64_t before = now_ms(), stamped = produce(batch).log_append_time_ms;
  EXPECT_GE(stamped, before);
  EXPECT_EQ(offset_at(0).timestamp, stamped);
  ASSERT_TRUE(broker.simulation().run_until([&] { return now_ms() > stamped + 100; }, 60s));
  EXPECT_EQ(produce(batch).log_append_time_ms, stamped);

  const auto described = broker.ask<DescribeProducersResponse>(DescribeProducersRequest{{{"t", {0, 0}}, {"t", {0}}}});
  ASSERT_EQ(described.topics.at(0).partitions.size(), 1u);
  EXPECT_EQ(described.topics.at(0).partitions.at(0).producers.at(0).id, 7);
}

TEST_F(KafkaPartition, TimesOutsideTheTopicsBoundsAreRefused) {
  create({{"message.timestamp.before.max.ms", "60000"}, {"message.timestamp.difference.max.ms", "3600000"}});
  const int64_t now = now_ms();
  EXPECT_EQ(produce(batch_of({now, now - 70'000})).error, Error::invalid_timestamp);
  EXPECT_EQ(produce(batch_of({now + 3'700'000, now})).error, Error::invalid_timestamp);
  const auto taken = produce(batch_of({now - 30'000, now + 3'000'000}));
  EXPECT_EQ(taken.error, Error::none);
  EXPECT_EQ(taken.log_append_time_ms, -1);
}

TEST_F(KafkaPartition, ARecordFromTheFarFutureIsRefusedByDefault) {
  create();
  const int64_t now = now_ms();
  EXPECT_EQ(produce(batch_of({now, now * 1000})).error, Error::invalid_timestamp);
  EXPECT_EQ(produce(batch_of({now + 3'700'000})).error, Error::invalid_timestamp);
  EXPECT_EQ(produce(batch_of({1, now + 3'500'000})).error, Error::none);
}

TEST(TopicSettings, EitherSettingRaisesTheBoundOfTheFuture) {
  const auto after = [](const log::SettingValues& values) { return log::TopicSettings::of(values).after_max_ms; };
  EXPECT_EQ(after({{"message.timestamp.after.max.ms", "7200000"}}), 7'200'000);
  EXPECT_EQ(after({{"message.timestamp.difference.max.ms", "7200000"}}), 7'200'000);
  EXPECT_EQ(after({{"message.timestamp.after.max.ms", "5"}, {"message.timestamp.difference.max.ms", "7200000"}}), 5);
}

TEST_F(KafkaPartition, AnEpochBeforeAllKnownOnesEndsWhereTheFirstBegins) {
  create();
  produce(batch_of({1, 2, 3}));
  delete_before(2);
  const auto end_of = [&](int32_t epoch) {
    OffsetForLeaderEpochRequest request;
    request.topics.push_back({"t", {{0, -1, epoch}}});
    const auto found = broker.ask<OffsetForLeaderEpochResponse>(request).topics.at(0).partitions.at(0);
    return std::pair<int64_t, int64_t>(found.leader_epoch, found.end_offset);
  };
  using End = std::pair<int64_t, int64_t>;
  const int32_t epoch = offset_at(latest_timestamp).leader_epoch;
  ASSERT_GT(epoch, 0);
  EXPECT_EQ(end_of(epoch), End(epoch, 3));
  EXPECT_EQ(end_of(0), End(0, 2));
  EXPECT_EQ(end_of(epoch + 1), End(-1, -1));
  EXPECT_EQ(end_of(-1), End(-1, -1));
}

TEST_F(KafkaPartition, LogDirsNameTheSizeOfEachReplica) {
  create();
  produce(write_batch({{0, 1, "key", Bytes(100'000, 'x'), {}}}));
  offset_at(0);  // waits for the files
  const auto all = broker.ask<DescribeLogDirsResponse>(DescribeLogDirsRequest{}).directories.at(0);
  EXPECT_NEAR(static_cast<double>(all.topics.at(0).partitions.at(0).size), 100'000, 1000);
  DescribeLogDirsRequest others;
  others.topics = {{"t", {1}}, {"nosuch", {0}}};
  EXPECT_TRUE(broker.ask<DescribeLogDirsResponse>(others).directories.at(0).topics.empty());
}

TEST_F(KafkaPartition, MetadataNamesATopicOnceAndAllInVersion0) {
  create();
  MetadataRequest request;
  request.topics.emplace();
  EXPECT_EQ(broker.ask<MetadataResponse>(request, 0).topics.size(), 1u);
  EXPECT_EQ(broker.ask<MetadataResponse>(request, 1).topics.size(), 0u);
  request.topics->assign(100, {{}, "t"});
  EXPECT_EQ(broker.ask<MetadataResponse>(request).topics.size(), 1u);
}

}  // namespace requests_data_test
}  // namespace asterism::kafka
