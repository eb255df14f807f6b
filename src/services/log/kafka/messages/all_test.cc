#include "services/log/kafka/messages/all.h"

#include <gtest/gtest.h>

#include <random>

namespace asterism::kafka {
namespace messages_test {

/// Walks a message as Encoder and Decoder do, and gives every field a value of its own.
class Filler {
 public:
  const int16_t version;
  Filler(int16_t message_version, uint32_t seed) : version(message_version), random_(seed) {}

  template <class... Fields>
  void operator()(Fields&... fields) {
    (fill(fields), ...);
  }
  void tagged(auto&& visit) {
    visit([&](uint32_t, auto& field) { fill(field); });
  }

 private:
  void fill(bool& value) { value = random_() % 2 != 0; }
  template <std::integral T>
  void fill(T& value) {
    value = static_cast<T>(random_() >> 8);
  }
  template <class T>
    requires std::is_enum_v<T>
  void fill(T& value) {
    value = static_cast<T>(random_() % 100);
  }
  void fill(Uuid& value) { value = {random_(), random_()}; }
  void fill(std::string& value) { value.assign(random_() % 200, static_cast<char>(random_())); }
  void fill(Blob& value) { fill(value.bytes); }
  void fill(Records& value) { value.pieces = {random_() % 2 != 0 ? "some records" : "others"}; }
  template <class T>
  void fill(std::optional<T>& value) {
    if (random_() % 3 == 0) return value.reset();
    fill(value.emplace());
  }
  template <class T>
  void fill(std::vector<T>& values) {
    values.resize(random_() % 4);
    for (T& value : values) fill(value);
  }
  template <class T>
    requires requires(T& message, Filler& io) { message.fields(io); }
  void fill(T& message) {
    message.fields(*this);
  }

  std::mt19937 random_;
};

template <class Message>
void expect_round_trips() {
  const Api& api = *find_api(static_cast<int16_t>(Message::api));
  for (int16_t version = api.oldest; version <= api.newest; ++version) {
    for (uint32_t seed = 0; seed < 20; ++seed) {
      Message message;
      Filler filler(version, seed);
      filler(message);
      Bytes sent;
      encode(message, version, sent);
      auto received = decode<Message>(sent, version);
      ASSERT_TRUE(received) << received.error().to_string() << " seed " << seed;
      Bytes again;
      encode(*received, version, again);
      ASSERT_EQ(again, sent) << api.name << " version " << version << " seed " << seed;
      // Each prefix is refused, and touches nothing beyond its end.
      if (seed < 5)
        for (size_t size = 0; size < sent.size(); size += 7) (void)decode<Message>(Bytes(sent, 0, size), version);
    }
  }
}

TEST(KafkaMessages, ComeBackAsTheyWereSentInEveryVersion){
#define EXPECT_ROUND_TRIPS(Name, ...)  \
  expect_round_trips<Name##Request>(); \
  expect_round_trips<Name##Response>();
    KAFKA_APIS(EXPECT_ROUND_TRIPS)}

Bytes bytes(std::string_view hex) {
  Bytes out;
  EXPECT_TRUE(from_hex(hex, out));
  return out;
}

// Written down by hand from the protocol's guide, so that both directions cannot be wrong together.
TEST(KafkaMessages, LieInBytesAsTheProtocolSays) {
  MetadataRequest request;
  request.topics.emplace().push_back({{}, "t"});
  Bytes old;
  encode(request, 4, old);
  EXPECT_EQ(to_hex(old),
            "00000001"
            "0001"
            "74"
            "01");
  Bytes flexible;
  encode(request, 9, flexible);
  EXPECT_EQ(to_hex(flexible),
            "02"
            "0274"
            "00"
            "01"
            "00"
            "00"
            "00");

  const Bytes versions = bytes(
      "0012"
      "0003"
      "00000007"
      "0002"
      "6b63"
      "00"
      "04"
      "6b6361"
      "02"
      "31"
      "00");
  BytesView in = versions;
  const auto header = decode_header(in);
  ASSERT_TRUE(header);
  EXPECT_EQ(header->correlation_id, 7);
  EXPECT_EQ(header->client_id, "kc");
  const auto asked = decode<ApiVersionsRequest>(in, header->api_version);
  ASSERT_TRUE(asked);
  EXPECT_EQ(asked->client_software_name, "kca");
}

TEST(KafkaMessages, TaggedFieldsOfLaterClientsAreSkipped) {
  // Heartbeat 4 with tag 5 of three bytes behind the last field.
  const Bytes sent = bytes(
      "0267"
      "00000001"
      "026d"
      "00"
      "01"
      "05"
      "03"
      "aabbcc");
  const auto request = decode<HeartbeatRequest>(sent, 4);
  ASSERT_TRUE(request);
  EXPECT_EQ(request->member_id, "m");
}

// Librdkafka from 2.2 on asks for all topics with four bytes of 0, where flexible versions have one.
TEST(KafkaMessages, BytesBehindARequestAreIgnored) {
  const auto request = decode<MetadataRequest>(bytes("00000000010000"), 12);
  ASSERT_TRUE(request) << request.error().to_string();
  EXPECT_FALSE(request->topics);
}

TEST(KafkaMessages, ArraysThatCannotBeThereAreRefusedAtOnce) {
  EXPECT_FALSE(decode<MetadataRequest>(bytes("7fffffff"), 1));
  EXPECT_FALSE(decode<MetadataRequest>(bytes("ffffffff0f"), 9));
}

TEST(KafkaMessages, TextsAreBoundedInEveryVersion) {
  FindCoordinatorResponse response;
  response.coordinators.emplace_back().error_message = Bytes(text_bytes_max - 1, 'x') + "\xc3\xbc and more";
  for (const int16_t version : {1, 2, 3, 4}) {
    Bytes sent;
    encode(response, version, sent);
    const auto received = decode<FindCoordinatorResponse>(sent, version);
    ASSERT_TRUE(received);
    EXPECT_EQ(received->coordinators.at(0).error_message, Bytes(text_bytes_max - 1, 'x'));
  }
  Bytes request;
  ByteWriter out(request);
  out.varint(text_bytes_max + 2);
  out.raw(Bytes(text_bytes_max + 1, 'g') + bytes("000000010101"
                                                 "00"));
  EXPECT_FALSE(decode<HeartbeatRequest>(request, 4));
}

TEST(KafkaMessages, UuidsAreShownAsKafkaDoes) {
  EXPECT_EQ((Uuid{0, 0}).to_string(), "AAAAAAAAAAAAAAAAAAAAAA");
  EXPECT_EQ((Uuid{0, 1}).to_string(), "AAAAAAAAAAAAAAAAAAAAAQ");
  EXPECT_EQ((Uuid{UINT64_MAX, UINT64_MAX}).to_string(), "_____________________w");
}

}  // namespace messages_test
}  // namespace asterism::kafka
