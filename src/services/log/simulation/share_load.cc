#include "services/log/simulation/share_load.h"

#include "services/log/groups/assigned_member.h"

namespace asterism::simulation {

namespace {

constexpr const char *shared_topic = "tasks", *sharing_group = "workers";
constexpr Duration share_patience = 3s, share_check_limit = 120s;
/// Deliveries count also where their answers are lost. No record is taken to lose more than so many.
constexpr int16_t lost_deliveries_max = 12;

using log::Acknowledgement;

bool ends_record(const log::AcknowledgedRange& range) {
  return range.kinds[0] == Acknowledgement::accept || range.kinds[0] == Acknowledgement::reject;
}

}  // namespace

ShareLoad::ShareLoad(ClientView& cluster, Verdict& verdict)
    : Workload(cluster, verdict, 88), deliveries_max_(random_.chance(0.3) ? 3 : 25) {}

std::string ShareLoad::describe() const { return fmt::format("a share group with {} deliveries", deliveries_max_); }

Task<void> ShareLoad::set_up() {
  KafkaSession session(cluster_, 0, random_.next(), share_patience, operations_);
  const kafka::CreateTopicsRequest create{.topics = {{shared_topic, partitions, 3, {}, {{"segment.bytes", "16384"}}}},
                                          .timeout_ms = 2'000};
  for (const Instant until = now() + share_check_limit; now() < until;) {
    (void)co_await session.ask<kafka::CreateTopicsResponse>(session.some_node(), create);
    co_await find_leaders(session);
    if (topic_id_ != kafka::Uuid()) co_return;
  }
  verdict_.fail("the topic of the share group cannot be created");
}

Task<void> ShareLoad::configure(KafkaSession& session) {
  kafka::AlterConfigsRequest request;
  request.resources.push_back({kafka::ResourceKind::group,
                               sharing_group,
                               {{"share.auto.offset.reset", "earliest"},
                                {"share.delivery.count.limit", std::to_string(deliveries_max_)},
                                {"share.partition.max.record.locks", "100"},
                                {"share.record.lock.duration.ms", "2000"},
                                {"share.session.timeout.ms", "6000"}}});
  const auto response = co_await session.ask<kafka::AlterConfigsResponse>(session.some_node(), request);
  if (response && response->resources.at(0).error == kafka::Error::none) is_configured_ = true;
  co_await find_leaders(session);
}

void ShareLoad::start() {
  for (size_t i = 0; i < partitions; ++i) add_client(i, produce(i));
  for (size_t i = 0; i < members; ++i) add_client(i, consume(i));
}

Task<void> ShareLoad::find_leaders(KafkaSession& session) {
  if (const auto id = co_await session.find_leaders(shared_topic, leaders_)) topic_id_ = *id;
}

Task<void> ShareLoad::produce(size_t partition) {
  KafkaSession session(cluster_, partition % cluster_.clients(), random_.next(), share_patience, operations_);
  while (goes_on()) {
    co_await sleep_for(sim::random_between(session.random, 0ns, 300ms));
    const kafka::Record record{.key = {}, .value = Bytes(100, 't'), .headers = {}};
    const auto count = static_cast<int64_t>(session.random.between(1, 5));
    const Bytes batch = kafka::write_batch(std::vector(static_cast<size_t>(count), record));
    const auto answered =
        co_await session.produce(leaders_[partition], shared_topic, static_cast<int32_t>(partition), batch, 1s);
    if (!answered || answered->error != kafka::Error::none) {
      co_await find_leaders(session);
      continue;
    }
    for (int64_t i = 0; i < count; ++i) fates_[partition][answered->base_offset + i].is_produced = true;
  }
}

Task<void> ShareLoad::consume(size_t number) {
  const size_t client = number % cluster_.clients();
  KafkaSession session(cluster_, client, random_.next(), share_patience, operations_);
  Member member{
      .session = session, .client = client, .id = fmt::format("member-{}", number), .partition = number % partitions};
  while (goes_on()) {
    co_await step(member);
    // Locks expire meanwhile, now and then.
    co_await sleep_for(sim::random_between(session.random, 0ns, session.random.chance(0.02) ? 3000ms : 100ms));
  }
}

/// Over a connection of its own, since the member's session ends with its connection.
Task<void> ShareLoad::heartbeat(Member& member) {
  KafkaSession session(cluster_, member.client, member.session.random.next(), share_patience, operations_);
  const std::optional<size_t> coordinator =
      co_await session.find_coordinator(kafka::CoordinatorKind::group, sharing_group);
  member.heartbeat_at = now() + 4s;
  if (!coordinator) co_return;
  kafka::ShareGroupHeartbeatRequest request{
      .group_id = sharing_group, .member_id = member.id, .member_epoch = member.epoch};
  if (member.epoch == 0) request.subscribed_topic_names.emplace().push_back(shared_topic);
  const auto response = co_await session.ask<kafka::ShareGroupHeartbeatResponse>(*coordinator, request);
  if (!response) co_return;
  if (response->error == kafka::Error::none) member.epoch = response->member_epoch;
  if (response->error == kafka::Error::unknown_member_id || response->error == kafka::Error::fenced_member_epoch)
    member.epoch = 0;
  if (response->error == kafka::Error::group_id_not_found)
    verdict_.fail("the share group is taken for a consumer group");
}

Task<void> ShareLoad::step(Member& member) {
  if (!is_configured_) co_return co_await configure(member.session);
  if (now() >= member.heartbeat_at) co_await heartbeat(member);
  if (member.session_epoch == 0) member.leader = leaders_[member.partition];
  const bool only_acknowledges = !member.held.empty() && member.session.random.chance(0.5);
  kafka::ShareSessionRequest asked = decide(member);
  if (co_await (only_acknowledges ? acknowledge(member, std::move(asked)) : fetch(member, std::move(asked)))) co_return;
  member.session_epoch = 0;
  member.held.clear();
  co_await find_leaders(member.session);
}

/// The member's next request, with what it has done with its records.
kafka::ShareSessionRequest ShareLoad::decide(Member& member) {
  using enum Acknowledgement;
  constexpr Acknowledgement choices[] = {accept, accept, accept, accept, accept, reject, release, renew, renew};
  kafka::ShareSessionRequest::Partition partition{.index = static_cast<int32_t>(member.partition)};
  std::ranges::sort(member.held);
  member.held.erase(std::ranges::unique(member.held).begin(), member.held.end());
  for (const int64_t offset : std::exchange(member.held, {})) {
    Random& random = member.session.random;
    if (!member.accepts_all && random.chance(0.03)) continue;  // it is abandoned
    const Acknowledgement kind = member.accepts_all ? accept : choices[random.below(std::size(choices))];
    partition.acknowledged.push_back({offset, offset, {kind}});
    if (kind == renew) member.held.push_back(offset);
    if (ends_record(partition.acknowledged.back())) fates_[member.partition][offset].may_be_done = true;
  }
  return {.group_id = sharing_group,
          .member_id = member.id,
          .session_epoch = member.session_epoch++,
          .topics = {{topic_id_, {std::move(partition)}}}};
}

/// False, here and below: the member must open another session.
Task<bool> ShareLoad::acknowledge(Member& member, kafka::ShareSessionRequest asked) {
  const auto response = co_await member.session.ask<kafka::ShareAcknowledgeResponse>(
      member.leader, kafka::ShareAcknowledgeRequest{asked});
  if (!response || response->error != kafka::Error::none) co_return false;
  const kafka::Error error = response->topics.at(0).partitions.at(0).error;
  if (error == kafka::Error::none) confirm(member, asked);
  co_return error == kafka::Error::none;
}

Task<bool> ShareLoad::fetch(Member& member, kafka::ShareSessionRequest asked) {
  kafka::ShareFetchRequest request{asked};
  request.max_wait_ms = 500;
  request.max_records = static_cast<int32_t>(member.session.random.between(1, 20));
  request.acquire_mode = member.session.random.chance(0.5) ? request.record_limit : request.batch_optimized;
  const Instant asked_at = now();
  const auto response = co_await member.session.ask<kafka::ShareFetchResponse>(member.leader, std::move(request));
  if (!response || response->error != kafka::Error::none) co_return false;
  if (response->topics.empty()) co_return true;
  const auto& answered = response->topics[0].partitions.at(0);
  if (answered.acknowledge_error == kafka::Error::none) confirm(member, asked);
  take(member, answered, asked_at);
  co_return answered.error == kafka::Error::none;
}

void ShareLoad::confirm(const Member& member, const kafka::ShareSessionRequest& asked) {
  for (const log::AcknowledgedRange& range : asked.topics[0].partitions[0].acknowledged)
    if (ends_record(range) && std::exchange(fates_[member.partition][range.first].done_at, now()))
      verdict_.fail(fmt::format("record {} of partition {} is acknowledged twice", range.first, member.partition));
}

void ShareLoad::take(Member& member, const kafka::ShareFetchResponse::Partition& answered, Instant asked_at) {
  std::set<int64_t> sent;
  for (const FetchedBatch& batch : decode_fetched(answered.records, verdict_))
    for (const kafka::Record& record : batch.records) sent.insert(record.offset);
  for (const log::AcquiredRange& range : answered.acquired)
    for (int64_t offset = range.first; offset <= range.last; ++offset) {
      const auto fail = [&](std::string_view what) {
        verdict_.fail(fmt::format("delivery {} of record {} of partition {} {}", range.deliveries, offset,
                                  member.partition, what));
      };
      Fate& fate = fates_[member.partition][offset];
      if (!sent.contains(offset)) fail("lacks the record");
      if (fate.done_at && *fate.done_at <= asked_at) fail("follows its acknowledgement");
      if (!fate.deliveries.insert(range.deliveries).second) fail("happens twice");
      if (range.deliveries > deliveries_max_) fail("is beyond the limit");
      member.held.push_back(offset);
    }
}

Task<bool> ShareLoad::is_drained(KafkaSession& session) {
  const std::optional<size_t> coordinator =
      co_await session.find_coordinator(kafka::CoordinatorKind::group, sharing_group);
  if (!coordinator) co_return false;
  const kafka::DescribeShareGroupOffsetsRequest request{{{sharing_group}}};
  const auto response = co_await session.ask<kafka::DescribeShareGroupOffsetsResponse>(*coordinator, request);
  if (!response || response->groups.at(0).topics.empty()) co_return false;
  const auto& described = response->groups[0].topics[0].partitions;
  co_return described.size() ==
      partitions&& std::ranges::all_of(described, [](const auto& each) { return each.lag == 0; });
}

Task<void> ShareLoad::final_check() {
  const Instant until = now() + share_check_limit;
  KafkaSession operator_session(cluster_, 0, random_.next(), share_patience, operations_);
  do {
    for (size_t partition = 0; partition < partitions; ++partition) {
      KafkaSession session(cluster_, 0, random_.next(), share_patience, operations_);
      Member member{.session = session, .id = "last", .partition = partition, .accepts_all = true};
      do co_await step(member);
      while (!member.held.empty() && now() < until);
    }
    if (now() >= until) verdict_.fail("the share group does not get to the end of its topic");
    if (verdict_.failed()) co_return;
  } while (!co_await is_drained(operator_session));
  for (size_t partition = 0; partition < partitions; ++partition)
    for (const auto& [offset, fate] : fates_[partition]) {
      const int seen = fate.deliveries.empty() ? 0 : *fate.deliveries.rbegin();
      if (fate.is_produced && !fate.may_be_done && seen + lost_deliveries_max < deliveries_max_)
        verdict_.fail(
            fmt::format("record {} of partition {} is given up after {} deliveries", offset, partition, seen));
    }
}

}  // namespace asterism::simulation
