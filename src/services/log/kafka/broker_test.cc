// What clients do that Kafka's own never would, and what happens at the same time elsewhere.
#include <gtest/gtest.h>

#include "services/log/kafka/error_codes.h"
#include "services/log/kafka/test_broker.h"
#include "services/log/records/record_batch.h"

namespace asterism::kafka {
namespace broker_test {

CreateTopicsRequest creation(const std::string& topic, int32_t partitions) {
  CreateTopicsRequest request;
  request.topics.push_back({topic, partitions, 1, {}, {}});
  return request;
}

Error produce(TestBroker& broker, const std::string& topic, int32_t partition, const Bytes& batch) {
  ProduceRequest::Partition to{partition, {}};
  to.records.pieces.push_back(batch);
  ProduceRequest request;
  request.acks = -1;
  request.topics.push_back({topic, {to}});
  return broker.ask<ProduceResponse>(std::move(request)).topics.at(0).partitions.at(0).error;
}

template <class Message>
Bytes request_of(Message message, int16_t version, std::string client_id) {
  Bytes body(4, '\0');
  encode_header({static_cast<int16_t>(Message::api), version, 1, std::move(client_id)}, body);
  encode(message, version, body);
  store_big_endian(body.data(), static_cast<uint32_t>(body.size() - 4));
  return body;
}

/// Sends records with acks=0, and returns the answer to a request behind them.
Result<Bytes> produce_without_acks(TestBroker& broker, const std::string& topic, const Bytes& batch) {
  ProduceRequest::Partition to{0, {}};
  to.records.pieces.push_back(batch);
  ProduceRequest request;
  request.acks = 0;
  request.topics.push_back({topic, {to}});
  return broker.send(request_of(std::move(request), 7, "") + request_of(ApiVersionsRequest(), 0, ""));
}

TEST(KafkaBroker, RefusedRecordsWithoutAcksCloseTheConnection) {
  TestBroker broker;
  broker.ask<CreateTopicsResponse>(creation("t", 1));
  const Bytes batch = write_batch({{0, 1, "key", "value", {}}});
  ASSERT_EQ(produce(broker, "t", 0, batch), Error::none);
  EXPECT_TRUE(produce_without_acks(broker, "t", batch));
  EXPECT_EQ(produce_without_acks(broker, "unknown", batch).error().code, ErrorCode::closed);
  EXPECT_EQ(produce_without_acks(broker, "t", batch + "damage").error().code, ErrorCode::closed);
}

TEST(KafkaBroker, MetadataFindsATopicByItsIdBesideAnEmptyName) {
  TestBroker broker;
  broker.ask<CreateTopicsResponse>(creation("t", 1));
  MetadataRequest request;
  request.topics.emplace().push_back({broker.node().log().topics().find("t")->id, ""});
  EXPECT_EQ(broker.ask<MetadataResponse>(request).topics.at(0).name, "t");
}

TEST(KafkaBroker, TextsTooLongForAnAnswerAreCut) {
  TestBroker broker;
  CreateTopicsRequest request = creation("t", 1);
  request.topics[0].configs.push_back({std::string(32'760, 'x'), "1"});
  for (const int16_t version : {4, 5}) {
    const auto answered = broker.ask<CreateTopicsResponse>(request, version).topics.at(0);
    EXPECT_EQ(answered.error, Error::invalid_config);
    EXPECT_EQ(answered.error_message.value_or("").size(), 32'767u);
  }
}

TEST(KafkaBroker, MembersWithLongNamesAreRefused) {
  TestBroker broker;
  broker.ask<FindCoordinatorResponse>(FindCoordinatorRequest{CoordinatorKind::group, {"g"}});
  JoinGroupRequest request;
  request.group_id = "g";
  request.session_timeout_ms = 10'000;
  request.protocol_type = "consumer";
  request.protocols.push_back({"range", {}});
  for (const int16_t version : {3, 5, 9}) {
    const auto answer = broker.send(request_of(request, version, std::string(32'760, 'x')));
    ASSERT_TRUE(answer) << answer.error().to_string();
    BytesView body = *answer;
    ASSERT_TRUE(decode_response_header(ApiKey::join_group, version, body));
    EXPECT_EQ(decode<JoinGroupResponse>(body, version).value().error, Error::invalid_request) << version;
  }
}

// Partitions are read one after the other, from a disk that takes its time.
TEST(KafkaBroker, ATopicIsDeletedWhileItIsRead) {
  constexpr int32_t partitions = 20;
  TestBroker broker;
  broker.ask<CreateTopicsResponse>(creation("t", partitions));
  FetchRequest fetch;
  fetch.topics.push_back({"t", {}, {}});
  for (int32_t i = 0; i < partitions; ++i) {
    EXPECT_EQ(produce(broker, "t", i, write_batch({{0, 1, "key", "value", {}}})), Error::none);
    fetch.topics[0].partitions.push_back({.partition = i, .max_bytes = 1000});
  }
  const auto reader = broker.connect();
  broker.simulation().machine(0).disk().set_slowness(300);
  std::optional<Result<FetchResponse>> fetched;
  broker.simulation().machine(1).spawn([](KafkaClient& client, FetchRequest request, Instant until,
                                          std::optional<Result<FetchResponse>>& out) -> Task<void> {
    out = co_await client.ask<FetchResponse>(std::move(request), until, 12);
  }(*reader, fetch, broker.deadline(), fetched));
  DeleteTopicsRequest deletion;
  deletion.topics.push_back({"t", {}});
  EXPECT_EQ(broker.ask<DeleteTopicsResponse>(deletion).topics.at(0).error, Error::none);
  ASSERT_TRUE(broker.simulation().run_until([&] { return fetched.has_value(); }, 60s));
  ASSERT_TRUE(*fetched) << fetched->error().to_string();
  const auto& read = (*fetched)->topics.at(0).partitions;
  ASSERT_EQ(read.size(), size_t{partitions});
  EXPECT_EQ(read.front().error, Error::none);
  EXPECT_EQ(read.back().error, Error::unknown_topic_or_partition);
}

/// Its checksum fits, and its records do not.
Bytes junk() {
  Bytes batch = write_batch({{0, 1000, "key", "value", {}}, {0, 2000, "key", "value", {}}});
  batch[record_batch_header_bytes] ^= 1;
  number_batch(batch, no_producer, -1, -1);
  return batch;
}

TEST(KafkaBroker, RecordsThatNobodyCouldReadAreRefused) {
  TestBroker broker;
  broker.ask<CreateTopicsResponse>(creation("t", 1));
  EXPECT_EQ(produce(broker, "t", 0, junk()), Error::invalid_record);
  EXPECT_EQ(produce(broker, "t", 0, write_batch({{0, 1, "key", "value", {}}}, Compression::zstd)), Error::none);
}

// A group takes no larger entries, whatever the topic says.
TEST(KafkaBroker, ABatchThatNoGroupTakesIsRefusedAtOnce) {
  TestBroker broker;
  broker.ask<CreateTopicsResponse>(creation("t", 1));
  auto& log = broker.node().log();
  const auto partition = log.partition(*log.topics().find("t"), 0);
  const auto append = [](log::Partition& to, const Bytes& batch, Instant until) -> Task<Result<Error>> {
    log::TopicSettings settings;
    settings.max_message_bytes = 64 << 20;
    const auto appended = co_await to.append(batch, settings, until);
    co_return appended ? Error::none : code_of(appended.error());
  };
  const Bytes batch = write_batch({{0, 1, "key", Bytes(group::max_entry_bytes, 'x'), {}}});
  const Instant until = log.context().executor.now() + 1s;
  EXPECT_EQ(broker.run(append(*partition, batch, until), 0).value(), Error::message_too_large);
}

TEST(KafkaBroker, TimesAreFoundAmongRecordsThatNobodyCanRead) {
  TestBroker broker;
  broker.ask<CreateTopicsResponse>(creation("t", 1));
  // As it was stored before records were checked.
  auto& log = broker.node().log();
  const ShardId group = log.topics().find("t")->partitions.at(0);
  const auto stored = broker.run(log.context().member.host.propose(group, junk()), 0);
  ASSERT_TRUE(stored) << stored.error().to_string();
  ListOffsetsRequest request;
  request.topics.push_back({"t", {{0, -1, 1500}}});
  const auto found = broker.ask<ListOffsetsResponse>(request).topics.at(0).partitions.at(0);
  EXPECT_EQ(found.error, Error::none);
  EXPECT_EQ(found.offset, 0);
  EXPECT_EQ(found.timestamp, 2000);
}

TEST(KafkaBroker, LittleIsTakenBeforeALogin) {
  TestBroker broker(true);
  Bytes large(4 + (65 << 10), '\0');
  store_big_endian(large.data(), static_cast<uint32_t>(large.size() - 4));
  const auto answer = broker.send(large.substr(0, 100));
  ASSERT_FALSE(answer);
  EXPECT_EQ(answer.error().code, ErrorCode::closed);
}

TEST(KafkaBroker, LoginsThatComeAtOnceAreDecidedInTheirOrder) {
  TestBroker broker(true);
  const Bytes zero(1, '\0');
  const SaslAuthenticateRequest login{{zero + TestNode::user + zero + TestNode::password}};
  const Bytes once = request_of(login, 1, "c");
  const auto answers = broker.send(request_of(SaslHandshakeRequest{"PLAIN"}, 1, "c") + once + once, 3);
  ASSERT_TRUE(answers) << answers.error().to_string();
  BytesView last = *answers;
  ASSERT_TRUE(decode_response_header(ApiKey::sasl_authenticate, 1, last));
  EXPECT_EQ(decode<SaslAuthenticateResponse>(last, 1).value().error, Error::sasl_authentication_failed);
}

}  // namespace broker_test
}  // namespace asterism::kafka
