#include "services/log/partitions/transactions.h"

#include "engine/base/hash.h"
#include "engine/runtime/in_parallel.h"
#include "engine/runtime/timeout.h"
#include "services/log/partitions/partitioned_log.h"

namespace asterism::log {

namespace {

constexpr RpcMethod transaction_calls = 209;
/// An UnconfirmedAdmission, answered by the transaction's number as a varint.
constexpr RpcMethod unconfirmed_admission = 213;
constexpr Duration unconfirmed_admission_limit = 200ms;
constexpr Duration transaction_call_limit = 5s, transaction_leader_poll = 5ms;
/// A node that is frozen holds up one round of markers for so long.
constexpr Duration markers_limit = 1s, overdue_markers_limit = 3s;
/// In the first generation the producer's next request comes to the same node, and both then share one entry.
constexpr Duration next_request_wait = 5ms;
constexpr size_t overdue_at_once = 1'000;
/// A commit that a backup's hold has put off is proposed again after this time.
constexpr Duration held_commit_pause = 10ms;
constexpr size_t finished_for_backup_at_once = 32;

struct UnconfirmedAdmission {
  std::string id;
  ProducerEpoch producer;
  Participants participants;
  void fields(auto& io) { io(id, producer, participants); }
};

bool is_valid_id(std::string_view id) { return !id.empty() && id.size() <= Transactions::id_bytes_max; }

LogError log_error_of(TransactionVerdict verdict) {
  switch (verdict) {
    case TransactionVerdict::done:
      return LogError::none;
    case TransactionVerdict::unknown_producer:
      return LogError::unknown_transactional_id;
    case TransactionVerdict::fenced:
      return LogError::producer_fenced;
    case TransactionVerdict::invalid_state:
      return LogError::invalid_transaction_state;
    case TransactionVerdict::too_large:
      return LogError::transaction_limited;
    case TransactionVerdict::outdated:
    case TransactionVerdict::needs_markers:
    case TransactionVerdict::needs_producer_id:
    case TransactionVerdict::held:
      break;
  }
  return LogError::transaction_ending;
}

Task<void> ignore_outcome(Task<Result<Bytes>> proposal) { (void)co_await std::move(proposal); }

}  // namespace

Transactions::Transactions(PartitionedLog& log)
    : log_(log),
      markers_(log),
      groups_(log.context().member,
              {.name = transaction_groups,
               .folder = partitions_folder,
               .groups = coordinators,
               .rpc_method = transaction_calls},
              [this](const GroupMachine::Context& context) {
                return std::make_shared<TransactionTable>(context,
                                                          std::bind_front(&Transactions::notice_overdue, this));
              }),
      tasks_(log.context().executor) {
  log.context().member.rpc.handle(unconfirmed_admission,
                                  [this](RpcRequest request) { return finished(serve_unconfirmed(request.payload)); });
}

Task<NodeId> Transactions::find_coordinator(std::string id, Instant deadline) {
  const uint32_t group = groups_.group_of(id);
  if (!groups_.id(group)) (void)co_await ask(group, {});  // creates it
  for (; now() < deadline; co_await sleep_for(transaction_leader_poll))
    if (const NodeId leader = log_.place(groups_.id(group)).leader) co_return leader;
  co_return NodeId{};
}

Task<Answer<ProducerEpoch>> Transactions::init(std::string id, int32_t timeout_ms, ProducerEpoch had) {
  if (timeout_ms <= 0 || timeout_ms > timeout_max_ms) co_return refuse(LogError::invalid_transaction_timeout);
  const auto transaction = co_await run_as_leader(
      {.kind = TransactionCommand::Kind::init, .id = std::move(id), .producer = had, .timeout_ms = timeout_ms});
  if (!transaction) co_return refuse(transaction.error());
  // The producer will read the offsets that its predecessor has left.
  if (transaction->needs_markers() && !co_await finish(*transaction, now() + markers_limit))
    co_return refuse(LogError::transaction_ending);
  co_return transaction->producer;
}

Task<Answer<void>> Transactions::add(std::string id, ProducerEpoch producer, Participants participants) {
  const auto transaction = co_await run_as_leader({.kind = TransactionCommand::Kind::add,
                                                   .id = std::move(id),
                                                   .producer = producer,
                                                   .participants = std::move(participants)});
  if (!transaction) co_return refuse(transaction.error());
  co_return Answer<void>();
}

Task<Answer<ProducerEpoch>> Transactions::end(std::string id, ProducerEpoch producer, bool commits, bool bumps_epoch) {
  const auto transaction = co_await run_as_leader({.kind = TransactionCommand::Kind::end,
                                                   .id = std::move(id),
                                                   .producer = producer,
                                                   .commits = commits,
                                                   .bumps_epoch = bumps_epoch});
  if (!transaction) co_return refuse(transaction.error());
  ++(commits ? commits_ : aborts_);
  // The decision holds either way: the coordinator's timer sends the markers that are missing.
  if (transaction->needs_markers())
    (void)co_await finish(*transaction, now() + markers_limit, bumps_epoch ? 0ms : next_request_wait);
  co_return transaction->producer;
}

Task<Answer<int64_t>> Transactions::admit(std::string id, ProducerEpoch producer, Participants participants,
                                          bool adds) {
  if (adds) {
    // Such producers have a new epoch for each transaction, which does what the number does for the others.
    const auto transaction = co_await run({.kind = TransactionCommand::Kind::add,
                                           .id = std::move(id),
                                           .producer = producer,
                                           .participants = std::move(participants)});
    if (!transaction) co_return refuse(transaction.error());
    co_return transaction->number;
  }
  const auto transaction = co_await describe(std::move(id));
  if (!transaction) co_return refuse(transaction.error());
  co_return number_for(*transaction, producer, participants);
}

Answer<int64_t> Transactions::number_for(const Transaction& transaction, ProducerEpoch producer,
                                         const Participants& participants) const {
  const LogError error = log_error_of(transaction.check_producer(producer, log_.context().defects));
  if (error != LogError::none) return refuse(error);
  if (transaction.state != Transaction::State::ongoing || !transaction.participants.include(participants))
    return refuse(LogError::not_in_transaction);
  return transaction.number;
}

Task<std::optional<int64_t>> Transactions::admit_unconfirmed(std::string id, ProducerEpoch producer,
                                                             Participants participants) {
  const ShardId group = groups_.id(groups_.group_of(id));
  const NodeId leader = group ? log_.place(group).leader : NodeId();
  if (!leader) co_return std::nullopt;
  Bytes request = transaction_format::encode(UnconfirmedAdmission{std::move(id), producer, std::move(participants)});
  const auto answer = co_await log_.context().member.rpc.call(leader, unconfirmed_admission, std::move(request),
                                                              now() + unconfirmed_admission_limit);
  if (!answer) co_return std::nullopt;
  co_return static_cast<int64_t>(ByteReader(*answer).varint());
}

Result<Bytes> Transactions::serve_unconfirmed(BytesView request) const {
  TRY(const auto asked, transaction_format::decode<UnconfirmedAdmission>(request));
  const uint32_t group = groups_.group_of(asked.id);
  if (!groups_.is_leader(group)) return fail(ErrorCode::not_leader, "this node is not the coordinator");
  TRY(const auto known, std::static_pointer_cast<TransactionTable>(groups_.machine(group))->find(asked.id));
  if (!known) return fail(ErrorCode::not_found, "the transactional id is unknown");
  const Answer<int64_t> number = number_for(*known, asked.producer, asked.participants);
  if (!number) return fail(ErrorCode::not_found, "no open transaction has these participants");
  Bytes answer;
  ByteWriter(answer).varint(static_cast<uint64_t>(*number));
  return answer;
}

/// A node that has lost the lead without knowing it names an old number, so a request that it reads late does nothing.
Task<Answer<Transaction>> Transactions::run_as_leader(TransactionCommand command) {
  const uint32_t group = groups_.group_of(command.id);
  if (!groups_.is_leader(group)) co_return refuse(LogError::not_coordinator);
  const auto known = std::static_pointer_cast<TransactionTable>(groups_.machine(group))->find(command.id);
  if (!known) co_return refuse(LogError::not_coordinator);
  command.number = *known ? (*known)->number : 0;
  co_return co_await run(std::move(command));
}

Task<Answer<Transaction>> Transactions::run(TransactionCommand command) {
  if (!is_valid_id(command.id)) co_return refuse(LogError::invalid_transactional_id);
  const Instant deadline = now() + transaction_call_limit;
  while (true) {
    report_finished(command.id);
    const auto applied =
        co_await groups_.propose(groups_.group_of(command.id), transaction_format::encode(command), deadline);
    if (!applied) co_return refuse(LogError::not_coordinator);
    auto outcome = transaction_format::decode<TransactionTable::Outcome>(*applied);
    if (!outcome) co_return refuse(LogError::not_coordinator);
    if (outcome->verdict == TransactionVerdict::done) co_return std::move(outcome->transaction);
    if (outcome->verdict == TransactionVerdict::needs_producer_id) {
      const Result<int64_t> spare = co_await log_.new_producer(deadline);
      if (!spare) co_return refuse(LogError::coordinator_loading);
      command.spare_producer_id = *spare;
      continue;
    }
    // Behind half of the time the client is told to retry, which it does without reporting an error.
    if (outcome->verdict == TransactionVerdict::held && now() + transaction_call_limit / 2 < deadline) {
      co_await sleep_for(held_commit_pause);
      continue;
    }
    const bool needs_markers = outcome->verdict == TransactionVerdict::needs_markers;
    if (!needs_markers || !co_await finish(outcome->transaction, now() + markers_limit))
      co_return refuse(log_error_of(outcome->verdict));
  }
}

/// Commands that this node proposes afterwards find the transaction finished.
Task<bool> Transactions::finish(const Transaction& transaction, Instant deadline, Duration report_after) {
  if (!co_await markers_.send(transaction, deadline)) co_return false;
  int64_t& number = unreported_[transaction.id];
  number = std::max(number, transaction.marked_number);
  if (report_after == Duration())
    report_finished(transaction.id);
  else
    tasks_.spawn(report_later(transaction.id, report_after));
  co_return true;
}

Task<void> Transactions::report_later(std::string id, Duration after) {
  co_await sleep_for(after);
  report_finished(id);
}

void Transactions::report_finished(const std::string& id) {
  const auto found = unreported_.extract(id);
  if (!found) return;
  const TransactionCommand finished{.kind = TransactionCommand::Kind::finished, .id = id, .number = found.mapped()};
  tasks_.spawn(ignore_outcome(
      groups_.propose(groups_.group_of(id), transaction_format::encode(finished), now() + transaction_call_limit)));
}

void Transactions::notice_overdue(const Transaction& transaction) {
  if (!groups_.is_leader(groups_.group_of(transaction.id))) return;
  if (finishing_.size() >= overdue_at_once) return;  // its timer comes again
  if (finishing_.insert(transaction.id).second) tasks_.spawn(finish_overdue(transaction));
}

Task<void> Transactions::finish_overdue(Transaction transaction) {
  (void)co_await finish(transaction, now() + overdue_markers_limit);
  finishing_.erase(transaction.id);
}

Task<Answer<std::vector<Transaction>>> Transactions::ask(uint32_t group, TransactionTable::Question question) {
  const auto answer =
      co_await groups_.query(group, transaction_format::encode(std::move(question)), now() + transaction_call_limit);
  if (!answer || !*answer) co_return refuse(LogError::not_coordinator);
  auto found = transaction_format::decode<std::vector<Transaction>>(**answer);
  if (!found) co_return refuse(LogError::not_coordinator);
  co_return std::move(*found);
}

Task<Answer<Transaction>> Transactions::describe(std::string id) {
  if (!is_valid_id(id)) co_return refuse(LogError::invalid_transactional_id);
  const uint32_t group = groups_.group_of(id);
  auto found = co_await ask(group, {.id = std::move(id)});
  if (!found) co_return refuse(found.error());
  if (found->empty()) co_return refuse(LogError::unknown_transactional_id);
  co_return std::move(found->front());
}

Task<Answer<void>> Transactions::list(std::function<void(const Transaction&)> visit) {
  for (uint32_t group = 0; group < coordinators; ++group) {
    if (!groups_.id(group)) continue;
    // During an election no node would list its ids.
    if (!log_.place(groups_.id(group)).leader) co_return refuse(LogError::coordinator_loading);
    if (!groups_.is_leader(group)) continue;
    for (std::string from;;) {
      const auto found = co_await ask(group, {.id = from, .lists = true});
      if (!found) co_return refuse(LogError::coordinator_loading);
      std::ranges::for_each(*found, visit);
      if (found->size() < TransactionTable::listed_at_once) break;
      from = found->back().id + '\0';
    }
  }
  co_return Answer<void>();
}

Task<Status> Transactions::hold_commits(std::vector<uint32_t> chosen, CommitHold hold, Instant deadline) {
  const Bytes command = TransactionTable::hold_mark + transaction_format::encode(hold);
  std::vector<Task<Result<Bytes>>> proposals;
  for (const uint32_t group : chosen) proposals.push_back(groups_.propose(group, command, deadline));
  Status all;
  for (auto& proposal : proposals)
    if (const Result<Bytes> outcome = co_await std::move(proposal); !outcome) all = fail(outcome.error());
  co_return all;
}

Task<Status> Transactions::finish_indexed_commits(std::vector<uint32_t> chosen, Instant deadline) {
  uint64_t unused = 0;
  co_return co_await in_parallel_until_error<Status>(chosen.size(), coordinators, [&](size_t index) {
    return finish_commits_of(chosen[index], /*by_index=*/true, unused, deadline);
  });
}

Task<Result<uint64_t>> Transactions::finish_all_commits(Instant deadline) {
  const std::vector<uint32_t> used = used_coordinators();
  uint64_t digest = 0;
  const auto finish_one = [&](size_t index) { return finish_commits_of(used[index], false, digest, deadline); };
  CO_TRY_STATUS(co_await in_parallel_until_error<Status>(used.size(), coordinators, finish_one));
  co_return digest;
}

/// Adds the decisions that it sees to the digest.
Task<Status> Transactions::finish_commits_of(uint32_t group, bool by_index, uint64_t& digest, Instant deadline) {
  const Bytes mark(by_index ? 1 : 0, TransactionTable::committing_mark);
  for (TransactionTable::Question question{.lists = true};;) {
    CO_TRY(const auto answer, co_await groups_.query(group, mark + transaction_format::encode(question), deadline));
    CO_TRY(const auto listed, transaction_format::decode<std::vector<Transaction>>(answer.value_or("")));
    const auto finish_one = [&](size_t index) -> Task<Status> {
      const Transaction& each = listed[index];
      if (each.marked_number != 0) digest += xxh3(each.id, static_cast<uint64_t>(each.marked_number));
      if (each.state != Transaction::State::committing) co_return Status();
      // The list lacks the participants.
      const auto found = co_await ask(group, {.id = each.id});
      if (found && (found->empty() || !found->front().needs_markers() || co_await finish(found->front(), deadline)))
        co_return Status();
      co_return fail(ErrorCode::unavailable,
                     "the commit of the transactional id {:?} has not reached all its partitions", each.id);
    };
    CO_TRY_STATUS(co_await with_deadline(
        deadline, in_parallel_until_error<Status>(listed.size(), finished_for_backup_at_once, finish_one)));
    if (listed.size() < TransactionTable::listed_at_once) co_return Status();
    question.id = listed.back().id + '\0';
  }
}

void Transactions::report(MetricsPage& page) const {
  const char* help = "Requests to end a transaction that this node has acknowledged, by result.";
  page.counter("asterism_log_transactions_total", help, commits_, {{"result", "commit"}});
  page.counter("asterism_log_transactions_total", help, aborts_, {{"result", "abort"}});
}

}  // namespace asterism::log
