#include "services/log/simulation/compacted_load.h"

#include "engine/base/hash.h"

namespace asterism::simulation {

constexpr const char* compacted_topic = "state";
constexpr size_t keyed_producers = 2, state_consumers = 2;
constexpr Duration compacted_patience = 1s, compacted_limit = 90s;

/// With many keys it cannot be compressed, so that the compacted records outgrow one step of a compaction.
static Bytes compacted_value(uint64_t number, uint64_t keys) {
  constexpr uint64_t many_keys = 40, long_value_bytes = 1000;
  if (keys < many_keys) return fmt::format("{:300}", number);
  Bytes value;
  while (value.size() < long_value_bytes) ByteWriter(value).u64_be(hash_combine(number, value.size()));
  return value;
}

static void apply_record(const kafka::Record& record, std::map<Bytes, Bytes>& state) {
  if (record.value)
    state[record.key.value_or("")] = *record.value;
  else
    state.erase(record.key.value_or(""));
}

CompactedLoad::CompactedLoad(ClientView& cluster, Verdict& verdict, Random& plan)
    : Workload(cluster, verdict, 83),
      keys_(plan.between(3, 100)),
      by_lag_(plan.chance(0.5)),
      tombstones_expire_(plan.chance(0.3)) {}

std::string CompactedLoad::describe() const {
  return fmt::format("a topic with {} keys that is compacted by {}", keys_, by_lag_ ? "lag" : "ratio");
}

Task<void> CompactedLoad::set_up() {
  KafkaSession session(cluster_, 0, random_.next(), compacted_patience, operations_);
  kafka::CreateTopicsRequest request{.topics = {{compacted_topic, 1, 3, {}, {}}}, .timeout_ms = 5'000};
  auto& configs = request.topics[0].configs;
  configs = {{"cleanup.policy", "compact"}, {"segment.bytes", "16384"}, {"min.cleanable.dirty.ratio", "0.2"}};
  if (by_lag_) configs.push_back({"max.compaction.lag.ms", "1"});
  if (tombstones_expire_) configs.push_back({"delete.retention.ms", "500"});
  if (!co_await session.create_topics(request, cluster_.simulation().now() + compacted_limit))
    verdict_.fail("the compacted topic cannot be created");
}

void CompactedLoad::start() {
  for (size_t i = 0; i < keyed_producers; ++i) add_client(i, produce(i));
  for (size_t i = 0; i < state_consumers; ++i) add_client(i, consume(i));
}

Task<void> CompactedLoad::produce(size_t producer) {
  KafkaSession session(cluster_, producer % cluster_.clients(), random_.next(), compacted_patience, operations_);
  for (int32_t sequence = 0; goes_on();) {
    std::vector<kafka::Record> records(session.random.between(1, 4));
    for (kafka::Record& record : records) {
      record.key = std::to_string(session.random.below(keys_));
      if (session.random.chance(0.8)) record.value = compacted_value(session.random.next(), keys_);
    }
    Bytes batch = kafka::write_batch(records, static_cast<kafka::Compression>(session.random.below(5)));
    kafka::number_batch(batch, static_cast<int64_t>(producer), 0, sequence);
    sequence += static_cast<int32_t>(records.size());
    std::optional<int64_t> offset;
    while (!verdict_.failed() && !(offset = co_await send(session, batch)))
      co_await session.find_leaders(compacted_topic, leaders_);
    if (!offset) break;
    for (kafka::Record& record : records) {
      record.offset = (*offset)++;
      see(record);
      ++acknowledged_;
    }
    co_await sleep_for(sim::random_between(session.random, 0ns, 60ms));
  }
}

/// The offset of its first record; none if it must be sent again.
Task<std::optional<int64_t>> CompactedLoad::send(KafkaSession& session, const Bytes& batch) {
  const auto answered = co_await session.produce(leaders_[0], compacted_topic, 0, batch, compacted_patience);
  if (!answered) co_return std::nullopt;
  if (answered->error == kafka::Error::out_of_order_sequence_number) verdict_.fail("a batch was out of sequence");
  co_return answered->error == kafka::Error::none ? std::optional(answered->base_offset) : std::nullopt;
}

/// It pauses, so that compactions overtake it.
Task<void> CompactedLoad::consume(size_t consumer) {
  KafkaSession session(cluster_, consumer % cluster_.clients(), random_.next(), compacted_patience, operations_);
  Reading reading;
  while (goes_on()) {
    if (session.random.chance(0.05)) reading = {};
    if (session.random.chance(0.1)) co_await sleep_for(sim::random_between(session.random, 0ns, 2s));
    if (co_await read_on(session, reading, consumer == 1) && !tombstones_expire_) ended_.push_back(reading);
  }
}

/// True if it has reached the end.
Task<bool> CompactedLoad::read_on(KafkaSession& session, Reading& reading, bool from_any_node) {
  kafka::FetchRequest request;
  if (from_any_node) request.rack_id = "of-no-node";
  request.max_wait_ms = 100;
  request.min_bytes = 1;
  const auto max_bytes = static_cast<int32_t>(session.random.between(1, 20'000));
  request.topics.push_back({compacted_topic, {}, {{.fetch_offset = reading.position, .max_bytes = max_bytes}}});
  const size_t node = from_any_node ? session.some_node() : leaders_[0];
  const auto response = co_await session.ask<kafka::FetchResponse>(node, request, KafkaSession::fetch_version);
  const auto* answered = response ? &response->topics.at(0).partitions.at(0) : nullptr;
  if (answered != nullptr && answered->error == kafka::Error::offset_out_of_range)
    verdict_.fail(fmt::format("the compacted topic has no offset {} any more", reading.position));
  if (answered == nullptr || answered->error != kafka::Error::none) {
    co_await session.find_leaders(compacted_topic, leaders_);
    co_return false;
  }
  take(answered->records, reading);
  reading.compacted_bound = std::max(reading.compacted_bound, answered->high_watermark);
  co_return reading.position >= reading.compacted_bound;
}

void CompactedLoad::take(const kafka::Records& fetched, Reading& reading) {
  for (const auto& [header, records] : decode_fetched(fetched, verdict_)) {
    if (header.base_offset > reading.position || header.next_offset() <= reading.position)
      return verdict_.fail(fmt::format("a fetch of offset {} got a batch at {}", reading.position, header.base_offset));
    for (const kafka::Record& record : records) {
      if (record.offset < reading.position) continue;
      see(record);
      apply_record(record, reading.state);
      ++reading.records;
    }
    reading.position = header.next_offset();
  }
}

void CompactedLoad::see(const kafka::Record& record) {
  const kafka::Record& known = records_.try_emplace(record.offset, record).first->second;
  if (known.key != record.key || known.value != record.value)
    verdict_.fail(fmt::format("record {} of the compacted topic has changed", record.offset));
}

Task<CompactedLoad::Reading> CompactedLoad::read_all(KafkaSession& session) {
  Reading reading{.compacted_bound = acknowledged_};
  const Instant until = cluster_.simulation().now() + compacted_limit;
  while (!verdict_.failed() && !co_await read_on(session, reading, false))
    if (cluster_.simulation().now() >= until) verdict_.fail(fmt::format("offset {} cannot be read", reading.position));
  co_return reading;
}

Task<void> CompactedLoad::final_check() {
  KafkaSession session(cluster_, 0, random_.next(), compacted_patience, operations_);
  const Instant until = cluster_.simulation().now() + compacted_limit;
  Reading all = co_await read_all(session);
  if (all.position != acknowledged_)
    co_return verdict_.fail(
        fmt::format("the compacted topic took {} records instead of {}", all.position, acknowledged_));
  // Compaction keeps a tombstone at the last offset.
  const size_t last_tombstones = !records_.empty() && !records_.rbegin()->second.value ? 1 : 0;
  const size_t records_most = tombstones_expire_ ? all.state.size() + last_tombstones : keys_;
  while (by_lag_ && !verdict_.failed() && all.records > records_most) {
    if (cluster_.simulation().now() >= until)
      co_return verdict_.fail(fmt::format("{} records of {} keys are not compacted", all.records, keys_));
    co_await sleep_for(1s);
    all = co_await read_all(session);
  }
  ended_.push_back(std::move(all));
  check_readings();
}

void CompactedLoad::check_readings() {
  std::ranges::sort(ended_, {}, &Reading::position);
  State expected;
  auto next = records_.begin();
  for (const Reading& reading : ended_) {
    for (; next != records_.end() && next->first < reading.position; ++next) apply_record(next->second, expected);
    if (reading.state != expected)
      return verdict_.fail(fmt::format("a consumer at offset {} lacks the last value of a key", reading.position));
  }
}

}  // namespace asterism::simulation
