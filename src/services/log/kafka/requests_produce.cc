// The request that appends records.
#include "engine/base/hash.h"
#include "services/log/defects.h"
#include "services/log/kafka/error_codes.h"
#include "services/log/kafka/led_partition.h"
#include "services/log/records/record_reader.h"

namespace asterism::kafka {

namespace {

constexpr int16_t abortable_produce_version = 11;
constexpr size_t checked_bytes_per_work = 256;

/// One partition of a request, whose leader this node is.
struct Write {
  ProduceResponse::Partition& result;
  uint64_t place;  // see Client::retried_up_to
  std::shared_ptr<log::Partition> partition;
  log::TopicSettings settings;
  BytesView records;
  std::optional<uint32_t> replicas;  // that must have it, if more than a majority
  log::Admission admission{};
  std::unique_ptr<log::Partition::Appending> appending{};
};

bool follows_retried(const Client& client, uint64_t place, const RecordBatch& batch) {
  const auto before = client.retried_up_to.find(place);
  return before != client.retried_up_to.end() && int64_t{before->second} + 1 == batch.base_sequence;
}

/// A partition takes any sequence number from a producer that it does not know. If it took this batch, it would refuse
/// the earlier one for good.
bool overtakes_first_batch(const Client& client, const Write& write) {
  if (client.retried_up_to.empty()) return false;
  const auto batch = read_batch_header(write.records);
  if (!batch || batch->producer_id == no_producer) return false;
  return follows_retried(client, write.place, *batch) && !write.partition->knows_producer(batch->producer_id);
}

/// The error for a batch that was not appended. A batch right behind one that must be sent again must be sent again
/// too. Told that it is out of order, librdkafka takes a new epoch, in which its retries to all partitions are stored
/// twice.
Error rejection(Client& client, uint64_t place, BytesView records, Error error) {
  constexpr size_t partitions_remembered = 1000;
  const auto batch = read_batch_header(records);
  if (!batch || batch->producer_id == no_producer) return error;
  if (error == Error::out_of_order_sequence_number && follows_retried(client, place, *batch))
    error = Error::not_leader_or_follower;
  const bool is_retried = error == Error::not_leader_or_follower || error == Error::request_timed_out ||
                          error == Error::storage_error || error == Error::not_enough_replicas ||
                          error == Error::unknown_topic_or_partition;
  if (!is_retried) return error;
  if (client.retried_up_to.size() == partitions_remembered) client.retried_up_to.clear();
  client.retried_up_to[place] = batch->last_sequence();
  return error;
}

/// Fills the response, with errors for the partitions that are not among the writes. It may give way.
std::vector<Write> plan_writes(log::PartitionedLog& log, Client& client, const ProduceRequest& request,
                               ProduceResponse& response) {
  Error refusal = Error::none;
  if (request.acks < -1 || request.acks > 1) refusal = Error::invalid_required_acks;
  if (request.transactional_id && !client.may_transact(Permission::write, *request.transactional_id))
    refusal = Error::transactional_id_authorization_failed;
  std::vector<Write> writes;
  // The writes refer to the results.
  response.topics.reserve(request.topics.size());
  for (const auto& asked : request.topics) {
    auto& answered = response.topics.emplace_back();
    answered.name = asked.name;
    answered.partitions.reserve(asked.partitions.size());
    spend_work(1);
    for (const auto& each : asked.partitions) {
      spend_work(1);
      const log::Topic* topic = log.topics().find(asked.name);
      auto& result = answered.partitions.emplace_back();
      result.index = each.index;
      std::shared_ptr<log::Partition> partition;
      result.error = find_led(log, client, Permission::write, topic, each.index, no_epoch, partition);
      if (refusal != Error::none) result.error = refusal;
      const BytesView records = each.records.pieces.empty() ? BytesView() : each.records.pieces.front();
      const uint64_t place = xxh3(asked.name, static_cast<uint32_t>(each.index));
      log::Answer<std::optional<uint32_t>> replicas;
      if (result.error == Error::none && request.acks == -1)
        replicas = log.replicas_to_await(*topic, partition->group());
      if (!replicas) result.error = code_of(replicas.error());
      if (result.error == Error::none)
        writes.push_back(
            {result, place, std::move(partition), log::TopicSettings::of(topic->settings), records, *replicas});
      else
        result.error = rejection(client, place, records, result.error);
    }
  }
  return writes;
}

/// Producers fail these records, and tell their callers that the others were refused only because of them.
void name_records_without_key(BytesView batch, ProduceResponse::Partition& result) {
  constexpr int32_t records_looked_at = 10'000;
  result.error_message = "Compacted topic cannot accept message without key";
  RecordReader reader(*read_batch_header(batch), batch);
  for (int32_t index = 0; index < records_looked_at; ++index) {
    const auto record = reader.next();
    if (!record || !*record) return;
    if (!(*record)->key) result.record_errors.push_back({index, result.error_message});
  }
}

/// For an error of the transaction's coordinator.
Error admission_error(log::LogError error, int16_t version) {
  using enum log::LogError;
  if (error == producer_fenced) return Error::invalid_producer_epoch;
  if (error == not_in_transaction && version < abortable_produce_version) return Error::invalid_txn_state;
  const bool passes = error == not_coordinator || error == coordinator_loading || error == transaction_ending;
  return code_of(passes ? not_admitted : error);
}

/// Saves the coordinator's round to its followers, where the partitions' markers show that its answer is not outdated.
Task<log::Answer<int64_t>> find_open_transaction(log::PartitionedLog& log, std::string id, log::ProducerEpoch producer,
                                                 log::Participants participants, std::span<Write*> opening) {
  const auto await_marker = [&](int64_t number) {
    return std::ranges::all_of(opening, [&](const Write* write) {
      const int64_t latest = write->partition->latest_marker(producer.id);
      return latest != 0 && latest < number;
    });
  };
  if (await_marker(INT64_MAX)) {
    const std::optional<int64_t> number = co_await log.transactions().admit_unconfirmed(id, producer, participants);
    if (number && await_marker(*number)) co_return *number;
  }
  co_return co_await log.transactions().admit(std::move(id), producer, std::move(participants), false);
}

/// Asks the transaction's coordinator once for all writes that open the transaction in their partition.
Task<void> admit_writes(log::PartitionedLog& log, Client& client, std::string transactional_id, int16_t version,
                        std::vector<Write>& writes) {
  std::vector<Write*> opening;
  log::Participants participants;
  log::ProducerEpoch producer;
  for (Write& write : writes) {
    const auto batch = read_batch_header(write.records);
    if (!batch || !write.partition->needs_admission(*batch)) continue;
    const log::ProducerEpoch own{.id = batch->producer_id, .epoch = batch->producer_epoch};
    if (!opening.empty() && own != producer) {
      write.result.error = Error::invalid_record;
    } else if (overtakes_first_batch(client, write)) {
      write.result.error = Error::not_enough_replicas;
    } else {
      producer = own;
      opening.push_back(&write);
      participants.partitions.push_back(static_cast<int64_t>(write.partition->group().value));
    }
  }
  if (opening.empty()) co_return;
  const bool adds = version >= adding_produce_version;
  log::Answer<int64_t> number = INT64_MAX;
  if (adds) {
    number = co_await log.transactions().admit(std::move(transactional_id), producer, std::move(participants), true);
  } else if (!log.context().defects.has(defect::write_without_admission)) {
    number =
        co_await find_open_transaction(log, std::move(transactional_id), producer, std::move(participants), opening);
  }
  for (Write* write : opening) {
    write->admission = {.number = number.value_or(0), .restarts_sequence = adds};
    if (!number) write->result.error = admission_error(number.error(), version);
  }
}

}  // namespace

Task<ProduceResponse> Broker::produce(Client& client, ProduceRequest request, int16_t version, const Buffer& message) {
  const Instant deadline = deadline_in(context().executor, request.timeout_ms);
  // A request begins when the batches of the one before are appended or refused, and does not wait for their commit.
  std::optional<log::Line::Turn> turn(std::in_place, client.produce_requests);
  while (!turn->has_come()) co_await turn->wait();
  ProduceResponse response;
  std::vector<Write> writes;
  co_await in_slices_if(message.size() >= large_request_bytes,
                        [&] { writes = plan_writes(log_, client, request, response); });
  if (request.transactional_id) co_await admit_writes(log_, client, *request.transactional_id, version, writes);
  Slicer slicer;
  for (Write& write : writes) {
    co_await slicer.after(1 + write.records.size() / checked_bytes_per_work);
    Error& error = write.result.error;
    if (error == Error::none && overtakes_first_batch(client, write)) error = Error::not_leader_or_follower;
    if (error == Error::none) {
      auto appending =
          co_await write.partition->append(message.keep(write.records), write.settings, deadline, write.admission);
      if (appending) {
        write.appending = std::move(*appending);
        continue;
      }
      error = code_of(appending.error());
      if (appending.error() == log::LogError::not_admitted && !request.transactional_id)
        error = Error::transactional_id_authorization_failed;
      if (appending.error() == log::LogError::key_missing) name_records_without_key(write.records, write.result);
    }
    error = rejection(client, write.place, write.records, error);
  }
  turn.reset();
  for (Write& write : writes) {
    if (!write.appending) continue;
    co_await slicer.after_item();
    auto done = co_await write.partition->finish(*write.appending, deadline);
    if (done && write.replicas) done = co_await write.partition->await_replicas(*write.replicas, deadline);
    // A client with acks=0 has not asked for replication within its timeout.
    if (!done && done.error() == log::LogError::timed_out && request.acks == 0) continue;
    write.result.error = done ? Error::none : code_of(done.error());
    if (!done) continue;
    write.result.base_offset = static_cast<int64_t>(write.appending->offset);
    write.result.log_append_time_ms = write.appending->append_time_ms;
    write.result.log_start_offset = static_cast<int64_t>(write.partition->start());
  }
  co_return response;
}

}  // namespace asterism::kafka
