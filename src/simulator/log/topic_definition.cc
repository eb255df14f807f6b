// The life of a topic with one partition, by Kafka's protocol, with some requests that must be rejected.
#include "services/log/kafka/client.h"
#include "services/log/records/record_batch.h"
#include "services/log/topics.h"
#include "simulator/definitions.h"
#include "simulator/node_call.h"

namespace asterism::simulation {

namespace {

constexpr int32_t timeout_ms = Definition::patience / 1ms;
/// Later versions of Fetch name topics by their ids.
constexpr int16_t observing_fetch_version = 12;

class TopicDefinition final : public Definition {
 public:
  using Definition::Definition;

  std::string resource() const override { return log::topic_resource(name_); }

  Task<bool> step(State& state) override {
    if (!std::exchange(state.exists, true)) co_return co_await create({name_, -1, -1, {}, {}});
    const uint64_t choice = client_.random.below(10);
    if (choice < 3) {
      state = {};
      co_return co_await remove();
    }
    if (choice == 3) {
      co_await send_long_text();
      co_return true;
    }
    kafka::Record record;
    record.value = std::to_string(++written_);
    Bytes batch = kafka::write_batch({record});
    if (choice > 4) {
      state.values.push_back(*record.value);
      co_return co_await produce(batch);
    }
    batch[kafka::record_batch_header_bytes] ^= 1;
    kafka::number_batch(batch, kafka::no_producer, -1, -1);  // renews the checksum
    if (co_await produce(batch)) client_.verdict.fail("a batch with a malformed record was acknowledged");
    co_return true;
  }

  Task<std::optional<State>> observe() override {
    State state;
    const auto leader = co_await find_leader();
    if (!leader) co_return leader.error().code == ErrorCode::not_found ? std::optional(state) : std::nullopt;
    state.exists = true;
    while (true) {
      kafka::FetchRequest request;
      const auto offset = static_cast<int64_t>(state.values.size());
      request.topics.push_back({name_, {}, {{.partition = 0, .fetch_offset = offset, .max_bytes = 1 << 20}}});
      const Connection connection = co_await connect(*leader);
      if (!connection) co_return std::nullopt;
      const auto response =
          co_await (*connection)->ask<kafka::FetchResponse>(std::move(request), deadline(), observing_fetch_version);
      if (!response) co_return std::nullopt;
      const auto& partition = response->topics.at(0).partitions.at(0);
      if (partition.error != kafka::Error::none) co_return std::nullopt;
      if (partition.high_watermark == offset) co_return state;
      if (partition.records.pieces.empty()) co_return std::nullopt;
      const auto records = kafka::read_records(partition.records.pieces.front());
      if (!records) co_return std::nullopt;
      for (const kafka::Record& record : *records) state.values.push_back(record.value.value_or("(null)"));
    }
  }

 private:
  using Connection = Result<std::unique_ptr<kafka::KafkaClient>>;

  Instant deadline() const { return client_.machine.executor().now() + patience; }
  Task<Connection> connect(size_t node) {
    return kafka::KafkaClient::connect(client_.machine.network(), client_.cluster.config(node).service_address("kafka"),
                                       deadline());
  }
  /// In any version that is served.
  template <class Response, class Request>
  Task<Result<Response>> ask(size_t node, Request request, int16_t oldest = 0) {
    const kafka::Api& api = *kafka::find_api(static_cast<int16_t>(Request::api));
    const auto version = static_cast<int16_t>(client_.random.between(std::max(oldest, api.oldest), api.newest));
    CO_TRY(const auto connection, co_await connect(node));
    co_return co_await connection->template ask<Response>(std::move(request), deadline(), version);
  }

  Task<bool> create(kafka::CreateTopicsRequest::Topic topic) {
    const kafka::CreateTopicsRequest request{.topics = {std::move(topic)}, .timeout_ms = timeout_ms};
    const auto response = co_await ask<kafka::CreateTopicsResponse>(client_.session.node(), request);
    co_return response && response->topics.at(0).error == kafka::Error::none;
  }

  Task<bool> remove() {
    const kafka::DeleteTopicsRequest request{.topics = {{name_, {}}}, .timeout_ms = timeout_ms};
    const auto response = co_await ask<kafka::DeleteTopicsResponse>(client_.session.node(), request);
    co_return response && response->topics.at(0).error == kafka::Error::none;
  }

  /// An error message that quotes it is longer than the protocol allows.
  Task<void> send_long_text() {
    kafka::CreateTopicsRequest::Topic topic{"long", -1, -1, {}, {}};
    std::string& text = client_.random.chance(0.5) ? topic.name : topic.configs.emplace_back("", "1").name;
    text.assign(kafka::text_bytes_max - client_.random.below(10), 'x');
    if (co_await create(std::move(topic))) client_.verdict.fail("a topic with an overlong name or setting was created");
  }

  /// Errors: not_found where the topic does not exist; others where no leader is known.
  Task<Result<size_t>> find_leader() {
    constexpr int16_t first_without_creation = 4;
    kafka::MetadataRequest request;
    request.topics.emplace().push_back({{}, name_});
    request.allow_auto_topic_creation = false;
    CO_TRY(const auto response,
           co_await ask<kafka::MetadataResponse>(client_.session.node(), request, first_without_creation));
    const auto& topic = response.topics.at(0);
    if (topic.error == kafka::Error::unknown_topic_or_partition) co_return fail(ErrorCode::not_found, "no such topic");
    if (topic.partitions.empty() || topic.partitions[0].leader_id < 1)
      co_return fail(ErrorCode::unavailable, "no leader");
    co_return static_cast<size_t>(topic.partitions[0].leader_id) - 1;
  }

  Task<bool> produce(const Bytes& batch) {
    const auto leader = co_await find_leader();
    // A node that is behind may take the name for that of the deleted topic.
    if (!leader || !co_await catch_up(client_.cluster, *leader, patience)) co_return false;
    kafka::ProduceRequest request;
    request.acks = -1;
    request.timeout_ms = timeout_ms;
    request.topics.push_back({name_, {{0, {{BytesView(batch)}}}}});
    const auto response = co_await ask<kafka::ProduceResponse>(*leader, std::move(request));
    co_return response && response->topics.at(0).partitions.at(0).error == kafka::Error::none;
  }

  int32_t written_ = 0;
};

}  // namespace

std::unique_ptr<Definition> make_topic_definition(Definition::Client& client, std::string name) {
  return std::make_unique<TopicDefinition>(client, std::move(name));
}

}  // namespace asterism::simulation
