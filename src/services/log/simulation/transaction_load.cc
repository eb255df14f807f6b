#include "services/log/simulation/transaction_load.h"

namespace asterism::simulation {

namespace {

constexpr const char *source_topic = "numbers", *copies_topic = "copies", *copying_group = "copiers";
constexpr Duration transaction_patience = 2s, transaction_check_limit = 90s;
constexpr int32_t transaction_timeout_ms = 4'000;
constexpr int request_attempts = 8;

using Outcome = Task<std::optional<kafka::Error>>;  // none: no answer

bool is_passing(kafka::Error error) {
  using enum kafka::Error;
  return std::ranges::count(std::array{not_leader_or_follower, request_timed_out, not_enough_replicas, storage_error,
                                       not_coordinator, coordinator_load_in_progress, concurrent_transactions,
                                       unknown_topic_or_partition, unstable_offset_commit},
                            error) > 0;
}

Bytes key_of_number(size_t worker, int64_t number) { return fmt::format("{}/{}", worker, number); }

}  // namespace

TransactionLoad::TransactionLoad(ClientView& cluster, Verdict& verdict, Random& plan)
    : Workload(cluster, verdict, 84),
      is_compacted_(plan.chance(0.5)),
      second_generation_share_(static_cast<double>(plan.below(3)) / 2) {}

std::string TransactionLoad::describe() const {
  return fmt::format("transactions on a {}topic", is_compacted_ ? "compacted " : "");
}

Task<void> TransactionLoad::set_up() {
  KafkaSession session(cluster_, 0, random_.next(), transaction_patience, operations_);
  kafka::CreateTopicsRequest request{
      .topics = {{source_topic, workers, 3, {}, {}}, {copies_topic, partitions, 3, {}, {}}}, .timeout_ms = 5'000};
  auto& configs = request.topics[1].configs;
  configs = {{"segment.bytes", "16384"}};
  if (is_compacted_) configs.insert(configs.end(), {{"cleanup.policy", "compact"}, {"max.compaction.lag.ms", "1"}});
  if (!co_await session.create_topics(request, cluster_.simulation().now() + transaction_check_limit))
    verdict_.fail("the topics of the transactions cannot be created");
}

void TransactionLoad::start() {
  for (size_t i = 0; i < 2 * workers; ++i) add_client(i, work(i / 2, i % cluster_.clients()));
  for (size_t i = 0; i < partitions; ++i) add_client(i, consume(i));
}

/// Repeats a request as producers do. False: the instance must start anew.
Task<bool> TransactionLoad::insist(Instance& instance, Attempt attempt) {
  for (int i = 0; i < request_attempts && !verdict_.failed(); ++i) {
    const std::optional<kafka::Error> error = co_await attempt();
    if (error == kafka::Error::none) co_return true;
    if (error == kafka::Error::out_of_order_sequence_number) verdict_.fail("a batch was out of sequence");
    if (error && !is_passing(*error)) break;
    co_await find_nodes(instance);
  }
  co_return false;
}

Task<void> TransactionLoad::find_nodes(Instance& instance) {
  KafkaSession& session = instance.session;
  co_await session.find_leaders(copies_topic, leaders_);
  if (const auto node = co_await session.find_coordinator(kafka::CoordinatorKind::transaction, instance.id()))
    instance.coordinator = *node;
  if (const auto node = co_await session.find_coordinator(kafka::CoordinatorKind::group, copying_group))
    instance.group_coordinator = *node;
}

Task<void> TransactionLoad::work(size_t worker, size_t client) {
  KafkaSession session(cluster_, client, random_.next(), transaction_patience, operations_);
  while (goes_on()) {
    co_await sleep_for(sim::random_between(session.random, 0ns, 3s));
    Instance instance{
        .session = session, .worker = worker, .is_second_generation = session.random.chance(second_generation_share_)};
    co_await find_nodes(instance);
    bool works = co_await begin(instance);
    while (works && goes_on()) works = co_await transact(instance);
  }
}

Task<bool> TransactionLoad::begin(Instance& instance) {
  const bool has_epoch = co_await insist(instance, [&] -> Outcome {
    const kafka::InitProducerIdRequest request{.transactional_id = instance.id(),
                                               .transaction_timeout_ms = transaction_timeout_ms};
    const auto response = co_await instance.session.ask<kafka::InitProducerIdResponse>(instance.coordinator, request);
    if (!response) co_return std::nullopt;
    instance.producer = response->producer_id;
    instance.epoch = response->producer_epoch;
    co_return response->error;
  });
  co_return has_epoch&& co_await fetch_offset(instance);
}

Task<bool> TransactionLoad::fetch_offset(Instance& instance) {
  const int64_t acknowledged = acknowledged_[instance.worker];
  const bool is_fetched = co_await insist(instance, [&] -> Outcome {
    kafka::OffsetFetchRequest request;
    request.require_stable = true;
    auto& group = request.groups.emplace_back();
    group.id = copying_group;
    group.topics.emplace().push_back({source_topic, {static_cast<int32_t>(instance.worker)}});
    const auto response =
        co_await instance.session.ask<kafka::OffsetFetchResponse>(instance.group_coordinator, request);
    if (!response) co_return std::nullopt;
    const auto& answered = response->groups.at(0);
    if (answered.error != kafka::Error::none) co_return answered.error;
    instance.next = std::max<int64_t>(answered.topics.at(0).partitions.at(0).offset, 0);
    co_return answered.topics[0].partitions[0].error;
  });
  if (is_fetched && instance.next < acknowledged)
    verdict_.fail(
        fmt::format("{} has committed offset {}, and is told {}", instance.id(), acknowledged, instance.next));
  co_return is_fetched;
}

Task<bool> TransactionLoad::transact(Instance& instance) {
  Random& random = instance.session.random;
  const size_t transaction = commit_asked_.size();
  commit_asked_.push_back(false);
  const int64_t behind = instance.next + static_cast<int64_t>(random.between(1, 4));
  for (int64_t number = instance.next; number < behind; ++number) {
    if (!co_await write(instance, number, transaction)) co_return false;
    // Compactions, timeouts and the other instance come in between.
    if (random.chance(0.05)) co_await sleep_for(sim::random_between(random, 0ns, 3s));
  }
  if (!co_await hold_offset(instance, behind)) co_return false;
  if (random.chance(0.02)) co_return false;  // it dies
  const bool commits = random.chance(0.8);
  commit_asked_[transaction] = commits;
  if (!co_await end(instance, commits)) co_return false;
  if (commits) instance.next = behind;
  acknowledged_[instance.worker] = std::max(acknowledged_[instance.worker], instance.next);
  co_await sleep_for(sim::random_between(random, 0ns, 50ms));
  co_return true;
}

Task<bool> TransactionLoad::write(Instance& instance, int64_t number, size_t transaction) {
  KafkaSession& session = instance.session;
  const size_t partition = session.random.below(partitions);
  const auto index = static_cast<int32_t>(partition);
  const Attempt add = [&] -> Outcome {
    const kafka::AddPartitionsToTxnRequest request{
        instance.id(), instance.producer, instance.epoch, {{copies_topic, {index}}}};
    const auto response = co_await session.ask<kafka::AddPartitionsToTxnResponse>(instance.coordinator, request);
    co_return response ? std::optional(response->topics.at(0).partitions.at(0).error) : std::nullopt;
  };
  if (!instance.is_second_generation && !co_await insist(instance, add)) co_return false;
  if (session.random.chance(0.05)) co_await sleep_for(sim::random_between(session.random, 0ns, 3s));

  kafka::Record record;
  record.key = key_of_number(instance.worker, number);
  record.value = fmt::format("{:<200}", transaction);
  const Bytes batch =
      kafka::write_transactional_batch({record}, instance.producer, instance.epoch, instance.sequences[partition]++);
  co_return co_await insist(instance, [&] -> Outcome {
    const kafka::ProduceRequest request{.transactional_id = instance.id(),
                                        .acks = -1,
                                        .timeout_ms = 1'000,
                                        .topics = {{copies_topic, {{index, {{BytesView(batch)}}}}}}};
    const int16_t version = kafka::adding_produce_version - (instance.is_second_generation ? 0 : 1);
    const auto response = co_await session.ask<kafka::ProduceResponse>(leaders_[partition], request, version);
    co_return response ? std::optional(response->topics.at(0).partitions.at(0).error) : std::nullopt;
  });
}

Task<bool> TransactionLoad::hold_offset(Instance& instance, int64_t offset) {
  const Attempt add = [&] -> Outcome {
    const kafka::AddOffsetsToTxnRequest request{instance.id(), instance.producer, instance.epoch, copying_group};
    const auto response = co_await instance.session.ask<kafka::AddOffsetsToTxnResponse>(instance.coordinator, request);
    co_return response ? std::optional(response->error) : std::nullopt;
  };
  if (!instance.is_second_generation && !co_await insist(instance, add)) co_return false;
  kafka::TxnOffsetCommitRequest request;
  request.transactional_id = instance.id();
  request.group_id = copying_group;
  request.producer_id = instance.producer;
  request.producer_epoch = instance.epoch;
  request.topics = {{source_topic, {{static_cast<int32_t>(instance.worker), offset, -1, ""}}}};
  co_return co_await insist(instance, [&] -> Outcome {
    const int16_t version = kafka::adding_offset_commit_version - (instance.is_second_generation ? 0 : 1);
    const auto response =
        co_await instance.session.ask<kafka::TxnOffsetCommitResponse>(instance.group_coordinator, request, version);
    co_return response ? std::optional(response->topics.at(0).partitions.at(0).error) : std::nullopt;
  });
}

Task<bool> TransactionLoad::end(Instance& instance, bool commits) {
  const kafka::EndTxnRequest request{instance.id(), instance.producer, instance.epoch, commits};
  co_return co_await insist(instance, [&] -> Outcome {
    const int16_t version = kafka::bumping_end_version - (instance.is_second_generation ? 0 : 1);
    const auto response = co_await instance.session.ask<kafka::EndTxnResponse>(instance.coordinator, request, version);
    if (!response) co_return std::nullopt;
    if (instance.is_second_generation && response->error == kafka::Error::none) {
      instance.producer = response->producer_id;
      instance.epoch = response->producer_epoch;
      instance.sequences = {};
    }
    co_return response->error;
  });
}

Task<void> TransactionLoad::consume(size_t consumer) {
  KafkaSession session(cluster_, consumer % cluster_.clients(), random_.next(), transaction_patience, operations_);
  Reading reading{.partition = consumer};
  while (goes_on()) {
    if (session.random.chance(0.03)) reading = {.partition = consumer};
    (void)co_await read_on(session, reading, consumer == 0);
  }
}

/// True if it has reached the end, and no transaction is open.
Task<bool> TransactionLoad::read_on(KafkaSession& session, Reading& reading, bool from_any_node) {
  kafka::FetchRequest request;
  if (from_any_node) request.rack_id = "of-no-node";
  request.isolation_level = kafka::read_committed;
  request.max_wait_ms = 300;
  request.min_bytes = 1;
  request.topics.push_back({copies_topic,
                            {},
                            {{.partition = static_cast<int32_t>(reading.partition),
                              .fetch_offset = reading.position,
                              .max_bytes = static_cast<int32_t>(session.random.between(1, 20'000))}}});
  const size_t node = from_any_node ? session.some_node() : leaders_[reading.partition];
  const auto response = co_await session.ask<kafka::FetchResponse>(node, request, KafkaSession::fetch_version);
  const auto* answered = response ? &response->topics.at(0).partitions.at(0) : nullptr;
  if (answered == nullptr || answered->error != kafka::Error::none) {
    co_await session.find_leaders(copies_topic, leaders_);
    co_return false;
  }
  kafka::CommittedBatches committed(answered->aborted.value_or(std::vector<kafka::AbortedTransaction>()));
  take(answered->records, committed, reading);
  // An empty answer has waited, so a new leader has had the time to apply everything.
  co_return answered->records.size() == 0 && reading.position >= answered->high_watermark;
}

void TransactionLoad::take(const kafka::Records& fetched, kafka::CommittedBatches& committed, Reading& reading) {
  for (const auto& [header, records] : decode_fetched(fetched, verdict_)) {
    const int64_t from = std::exchange(reading.position, header.next_offset());
    if (!committed.includes(header)) continue;
    for (const kafka::Record& record : records) {
      if (record.offset < from) continue;
      if (!commit_asked_.at(std::stoul(*record.value)))
        verdict_.fail(fmt::format("a consumer got {} of a transaction that is open or aborted", *record.key));
      const std::pair place(reading.partition, record.offset);
      if (places_.try_emplace(*record.key, place).first->second != place)
        verdict_.fail(fmt::format("{} is committed twice", *record.key));
      reading.keys.insert(*record.key);
    }
  }
}

Task<void> TransactionLoad::final_check() {
  KafkaSession session(cluster_, 0, random_.next(), transaction_patience, operations_);
  const Instant until = cluster_.simulation().now() + transaction_check_limit;
  const auto has_time = [&](std::string_view what) {
    if (cluster_.simulation().now() >= until) verdict_.fail(fmt::format("a transaction stays open in {}", what));
    return !verdict_.failed();
  };
  std::set<Bytes> expected;
  for (size_t worker = 0; worker < workers; ++worker) {
    Instance instance{.session = session, .worker = worker};
    co_await find_nodes(instance);
    while (!co_await fetch_offset(instance))
      if (!has_time("the consumer group")) co_return;
    for (int64_t number = 0; number < instance.next; ++number) expected.insert(key_of_number(worker, number));
  }
  std::set<Bytes> found;
  for (size_t partition = 0; partition < partitions; ++partition) {
    Reading reading{.partition = partition};
    while (!co_await read_on(session, reading, false))
      if (!has_time(fmt::format("partition {}", partition))) co_return;
    found.merge(reading.keys);
  }
  if (found != expected)
    verdict_.fail(
        fmt::format("the committed offsets count {} numbers, and the topic has {}", expected.size(), found.size()));
}

}  // namespace asterism::simulation
