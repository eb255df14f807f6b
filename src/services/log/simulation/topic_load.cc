#include "services/log/simulation/topic_load.h"

#include "services/log/simulation/session.h"

namespace asterism::simulation {

using kafka::Error;

namespace {

constexpr const char *first_topic = "events", *late_topic = "late";
constexpr Duration topic_set_up_limit = 60s, topic_read_limit = 60s;

std::string record_text(size_t producer, int32_t number) { return fmt::format("{} {}", producer, number); }

}  // namespace

TopicPlan TopicPlan::from(Random& random) {
  TopicPlan plan;
  plan.partitions = static_cast<uint32_t>(random.between(1, 3));
  plan.producers = static_cast<uint32_t>(random.between(1, 3));
  plan.consumers = static_cast<uint32_t>(random.between(1, 2));
  plan.think_most = sim::random_between(random, 10ms, 100ms);
  plan.patience = sim::random_between(random, 300ms, 2s);
  if (random.chance(0.25)) plan.copies = 2;
  return plan;
}

std::string TopicPlan::describe() const {
  return fmt::format("a topic with {} partitions, {} producers, {} consumers", partitions, producers, consumers);
}

class TopicLoad::Session : public KafkaSession {
 public:
  Session(TopicLoad& load, size_t client)
      : KafkaSession(load.cluster_, client, load.random_.next(), load.plan_.patience, load.operations_), load_(load) {}

  /// Asks a node which ones lead, after a pause.
  Task<void> find_leaders() {
    co_await sleep_for(sim::random_between(random, 10ms, 200ms));
    kafka::MetadataRequest request;
    request.topics.emplace().push_back({{}, first_topic});
    if (load_.partitions_ > load_.plan_.partitions) request.topics->push_back({{}, late_topic});
    request.allow_auto_topic_creation = false;
    auto response = co_await ask<kafka::MetadataResponse>(some_node(), std::move(request));
    if (!response) co_return;
    for (const auto& topic : response->topics)
      for (const auto& partition : topic.partitions) {
        const size_t number = topic.name == late_topic ? load_.plan_.partitions : static_cast<size_t>(partition.index);
        if (partition.leader_id > 0) load_.leaders_.at(number) = static_cast<size_t>(partition.leader_id) - 1;
      }
  }

  /// Not empty: it names a rack in its fetches, and sends them to any node.
  std::string rack;

 private:
  TopicLoad& load_;
};

TopicLoad::TopicLoad(ClientView& cluster, Verdict& verdict, Random& plan)
    : TopicLoad(cluster, verdict, TopicPlan::from(plan)) {}

TopicLoad::TopicLoad(ClientView& cluster, Verdict& verdict, TopicPlan plan)
    : Workload(cluster, verdict, 82),
      plan_(plan),
      partitions_(plan_.partitions),
      leaders_(plan_.partitions + 1),
      seen_(plan_.partitions + 1),
      sent_(plan_.producers + 1, std::vector<int32_t>(plan_.partitions + 1)) {
  if (cluster.has_datacenters()) plan_.copies = 3;
}

TopicLoad::Place TopicLoad::place(size_t partition) const {
  return partition < plan_.partitions ? Place{first_topic, static_cast<int32_t>(partition)} : Place{late_topic, 0};
}

Task<void> TopicLoad::set_up() { co_await create(first_topic, plan_.partitions, plan_.copies); }

Task<void> TopicLoad::create(const char* topic, uint32_t partitions, int16_t copies) {
  Session session(*this, 0);
  const kafka::CreateTopicsRequest request{.topics = {{topic, static_cast<int32_t>(partitions), copies, {}, {}}},
                                           .timeout_ms = 5'000};
  const Status created = co_await session.create_topics(request, cluster_.simulation().now() + topic_set_up_limit);
  if (!created) verdict_.fail("the topic cannot be created: " + created.error().to_string());
}

void TopicLoad::start() {
  for (uint32_t i = 0; i < plan_.producers; ++i) add_client(i, produce(i));
  for (uint32_t i = 0; i < plan_.consumers; ++i) add_client(i, consume(i));
}

// Producers.

Task<void> TopicLoad::produce(uint32_t producer) {
  Session session(*this, producer % cluster_.clients());
  const int64_t id = co_await new_producer(session);
  while (goes_on()) {
    co_await produce_batch(session, producer, id, session.random.below(plan_.partitions));
    co_await sleep_for(sim::random_between(session.random, 0ns, plan_.think_most));
  }
}

Task<int64_t> TopicLoad::new_producer(Session& session) {
  while (!verdict_.failed()) {
    auto response =
        co_await session.ask<kafka::InitProducerIdResponse>(session.some_node(), kafka::InitProducerIdRequest{});
    if (response && response->error == Error::none) co_return response->producer_id;
    co_await sleep_for(10ms);
  }
  co_return kafka::no_producer;
}

/// Completes when it was acknowledged.
Task<void> TopicLoad::produce_batch(Session& session, uint32_t producer, int64_t id, size_t partition) {
  int32_t& sent = sent_[producer][partition];
  std::vector<kafka::Record> records(session.random.between(1, 4));
  const int32_t first = sent;
  for (kafka::Record& record : records) record.value = record_text(producer, sent++);
  Bytes batch = kafka::write_batch(records, static_cast<kafka::Compression>(session.random.below(5)));
  kafka::number_batch(batch, id, 0, first);
  while (!verdict_.failed() && !co_await send(session, partition, batch)) co_await session.find_leaders();
}

Task<void> TopicLoad::change_late() {
  if (cluster_.has_datacenters()) co_return;  // the only replica might be placed in the lost one
  co_await create(late_topic, 1, 1);
  partitions_ = plan_.partitions + 1;
  Session session(*this, 0);
  co_await produce_batch(session, 0, co_await new_producer(session), plan_.partitions);
}

/// False: it must be sent again.
Task<bool> TopicLoad::send(Session& session, size_t partition, const Bytes& batch) {
  const auto [topic, index] = place(partition);
  const auto answered = co_await session.produce(leaders_[partition], topic, index, batch, plan_.patience);
  if (!answered) co_return false;
  switch (const Error error = answered->error) {
    case Error::none:
      co_return true;
    case Error::not_leader_or_follower:
    case Error::unknown_topic_or_partition:
    case Error::request_timed_out:
    case Error::storage_error:
      co_return false;
    default:
      verdict_.fail(fmt::format("partition {} refused a batch with error {}", partition, static_cast<int>(error)));
      co_return false;
  }
}

// Consumers.

Task<void> TopicLoad::consume(uint32_t consumer) {
  Session session(*this, consumer % cluster_.clients());
  if (consumer == 1) session.rack = "of-no-node";
  std::vector<uint64_t> positions(plan_.partitions);
  while (goes_on()) {
    const size_t partition = session.random.below(plan_.partitions);
    uint64_t& position = positions[partition];
    if (session.random.chance(0.05)) position = session.random.below(position + 1);
    if (!co_await read_on(session, partition, position)) co_await session.find_leaders();
  }
}

kafka::FetchRequest TopicLoad::fetch_of(Session& session, size_t partition, uint64_t position) const {
  kafka::FetchRequest request;
  request.rack_id = session.rack;
  request.max_wait_ms = 100;
  request.min_bytes = 1;
  request.topics.push_back({place(partition).topic,
                            {},
                            {{.partition = place(partition).partition,
                              .fetch_offset = static_cast<int64_t>(position),
                              .max_bytes = static_cast<int32_t>(session.random.between(1, 10'000))}}});
  return request;
}

/// Moves `position` behind what came. False: the node did not serve it.
Task<bool> TopicLoad::read_on(Session& session, size_t partition, uint64_t& position) {
  const size_t node = session.rack.empty() ? leaders_[partition] : session.some_node();
  auto response =
      co_await session.ask<kafka::FetchResponse>(node, fetch_of(session, partition, position), Session::fetch_version);
  if (!response || response->topics.size() != 1 || response->topics[0].partitions.size() != 1) co_return false;
  const auto& answered = response->topics[0].partitions[0];
  if (answered.error == Error::offset_out_of_range)
    verdict_.fail(fmt::format("partition {} has no offset {} any more", partition, position));
  if (answered.error != Error::none) co_return false;
  for (const FetchedBatch& batch : decode_fetched(answered.records, verdict_)) {
    for (const kafka::Record& record : batch.records) {
      if (static_cast<uint64_t>(record.offset) < position) continue;
      if (static_cast<uint64_t>(record.offset) > position) {
        verdict_.fail(fmt::format("partition {} has no record {}", partition, position));
        co_return false;
      }
      see(partition, record);
      ++position;
    }
  }
  co_return true;
}

void TopicLoad::see(size_t partition, const kafka::Record& record) {
  std::vector<std::string>& seen = seen_[partition];
  const auto offset = static_cast<size_t>(record.offset);
  const std::string value = record.value.value_or("(null)");
  if (offset == seen.size()) seen.push_back(value);
  if (seen.at(offset) != value)
    verdict_.fail(
        fmt::format("record {} of partition {} was '{}' and is '{}'", offset, partition, seen[offset], value));
}

// In the end.

Task<void> TopicLoad::final_check() {
  Session session(*this, 0);
  const int64_t id = co_await new_producer(session);
  for (size_t partition = 0; partition < partitions_; ++partition) {
    co_await produce_batch(session, plan_.producers, id, partition);
    size_t expected = 0;
    for (const auto& sent : sent_) expected += static_cast<size_t>(sent[partition]);
    const Instant until = cluster_.simulation().now() + topic_read_limit;
    // Once more than needed: nothing may come after the last one.
    uint64_t position = 0;
    for (bool complete = false; !complete && !verdict_.failed();) {
      if (cluster_.simulation().now() >= until)
        co_return verdict_.fail(
            fmt::format("partition {} has {} records instead of {}", partition, position, expected));
      complete = position >= expected;
      if (co_await read_on(session, partition, position)) continue;
      complete = false;
      co_await session.find_leaders();
    }
    check_order(partition);
  }
}

Task<Status> TopicLoad::read_locally(Site site) {
  Session session(*this, site.client);
  session.rack = site.datacenter;
  co_await session.find_leaders();
  for (size_t partition = 0; partition < plan_.partitions; ++partition) {
    const kafka::FetchRequest request = fetch_of(session, partition, 0);
    size_t node = leaders_[partition];
    CO_TRY(const auto referral, co_await session.ask<kafka::FetchResponse>(node, request, Session::fetch_version));
    if (const int32_t follower = referral.topics.at(0).partitions.at(0).preferred_read_replica; follower > 0)
      node = static_cast<size_t>(follower) - 1;
    const Instant began = cluster_.simulation().now();
    CO_TRY(const auto response, co_await session.ask<kafka::FetchResponse>(node, request, Session::fetch_version));
    if (response.topics.at(0).partitions.at(0).records.size() == 0)
      co_return fail(ErrorCode::unavailable, "n{} does not serve partition {}", node + 1, partition);
    if (const Duration took = cluster_.simulation().now() - began; took > Site::local_read_limit)
      co_return fail(ErrorCode::timeout, "a fetch of partition {} from n{} takes {} ms", partition, node + 1,
                     took / 1ms);
  }
  co_return Status();
}

void TopicLoad::check_order(size_t partition) {
  std::vector<int32_t> next(sent_.size());
  for (const std::string& text : seen_[partition]) {
    const auto producer = static_cast<size_t>(text.at(0) - '0');
    const std::string expected = record_text(producer, next.at(producer)++);
    if (text != expected)
      return verdict_.fail(fmt::format("partition {} has record '{}' instead of '{}'", partition, text, expected));
  }
  for (size_t producer = 0; producer < sent_.size(); ++producer)
    if (next[producer] != sent_[producer][partition])
      verdict_.fail(fmt::format("partition {} has {} records of producer {}, who sent {}", partition, next[producer],
                                producer, sent_[producer][partition]));
}

}  // namespace asterism::simulation
