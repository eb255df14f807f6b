#include "services/tables/coordinator/coordinator.h"

#include <algorithm>
#include <map>

#include "engine/runtime/run_to_end.h"
#include "engine/runtime/timeout.h"
#include "services/tables/defects.h"
#include "services/tables/replica/merge_results.h"
#include "services/tables/replica/tally.h"

namespace asterism::tables {

constexpr size_t part_bytes = 64 << 10;      // of a batch: what a replica takes without holding its core for long
constexpr size_t max_shards_at_once = 1024;  // of a range read; a request may name four times as many
constexpr size_t long_answer_bytes = 32 << 10;
constexpr Duration first_ping_poll = 5ms;

Coordinator::Coordinator(CoordinatorOptions options, Member& member, const Schema& schema, ReplicaService& replicas,
                         Replica& replica, Hints& hints, PaxosAcceptor& acceptor, CounterLeader& counter_leader)
    : options_(std::move(options)),
      member_(member),
      executor_(member.ports.executor),
      rpc_(member.rpc),
      metadata_(member.metadata),
      cluster_(member.cluster),
      schema_(schema),
      liveness_(member.liveness),
      replicas_(replicas),
      hints_(hints),
      counter_leader_(counter_leader),
      paxos_(member, *this, acceptor),
      batches_(
          options_.self, member.ports.executor, member.ports.random, member.rpc, member.cluster, member.liveness,
          replica, [this](Bytes mutation, Duration age) { return write_from_batch(std::move(mutation), age); },
          member.options.log.child("coordinator")),
      requests_(options_.max_requests),
      traces_(options_.self, member.ports.clock, member.ports.random, rpc_, cluster_, liveness_),
      tasks_(member.ports.executor) {}

Coordinator::~Coordinator() { tasks_.cancel(); }

RequestView Coordinator::view_of(std::span<const Shard* const> shards) const {
  RequestView view;
  view.metadata_index = schema_.version_index();
  for (const Shard* shard : shards) view.shards.emplace_back(shard->id, shard->epoch);
  return view;
}

/// What planted bugs make of a requirement.
void Coordinator::spoil(Requirement& requirement) const {
  if (options_.defects.has(defect::quorum_off_by_one))
    for (size_t i = 0; i < requirement.present; ++i)
      if (requirement.quorums[i].required > 1) --requirement.quorums[i].required;
  if (options_.defects.has(defect::forget_double_write)) requirement.quorums.resize(requirement.present);
}

Result<Coordinator::Route> Coordinator::route(const std::string& keyspace, int64_t token, Consistency consistency,
                                              bool write) const {
  const Shard* shard = cluster_.find(keyspace, token);
  if (shard == nullptr) return fail(ErrorCode::not_found, "keyspace {} has no shards", keyspace);
  TRY(Requirement requirement, require(consistency, *shard, write, cluster_, options_.datacenter));
  spoil(requirement);
  return Route{std::move(requirement), view_of({&shard, 1})};
}

Served<Coordinator::Route> Coordinator::route_to_live(const Table& table, int64_t token,
                                                      Consistency consistency) const {
  Result<Route> routed = route(table.keyspace, token, consistency, true);
  if (!routed) return std::unexpected(failure_of(routed.error()));
  if (auto lack = too_few_up(routed->requirement, consistency, liveness_)) return std::unexpected(std::move(*lack));
  return std::move(*routed);
}

Task<bool> Coordinator::waited_for_first_ping(const RequestFailure& failed, Instant deadline) {
  const bool may_pass = failed.kind == RequestFailure::Kind::unavailable && liveness_.awaits_first_ping();
  if (!may_pass || executor_.now() + first_ping_poll >= deadline) co_return false;
  co_await sleep_for(first_ping_poll);
  co_return true;
}

/// The shard, where no other node has a say in what becomes of the request: most need no route then.
const Shard* Coordinator::find_own(const std::string& keyspace, int64_t token, Consistency consistency) const {
  const bool one_is_enough =
      consistency != Consistency::two && consistency != Consistency::three && !is_serial(consistency);
  const Shard* shard = cluster_.find(keyspace, token);
  if (!one_is_enough || shard == nullptr || shard->moving()) return nullptr;
  return shard->replicas.size() == 1 && shard->replicas.front() == options_.self ? shard : nullptr;
}

// Writes.

/// One mutation, or several of one shard.
struct Coordinator::Writes {
  Bytes one;
  std::vector<Bytes> many;
  bool of_client = true;
  WriteRules rules = {};
  Buffer shared_one{};  // replaces `one` after share()

  /// Lets all copies of this object, and the messages to the replicas, share the bytes of a large mutation.
  void share() {
    if (one.size() >= large_payload_bytes) shared_one = Buffer(std::exchange(one, {}));
  }
  BytesView single() const { return shared_one.empty() ? BytesView(one) : shared_one.view(); }
  int64_t token() const { return MutationView::token_of(many.empty() ? single() : BytesView(many.front())); }
  /// Whether all of it belongs to the shard.
  bool within(const Shard& shard) const {
    return std::ranges::all_of(
        many, [&](const Bytes& mutation) { return shard.range.contains(MutationView::token_of(mutation)); });
  }
  static Task<Status> own(ReplicaService& replicas, const RequestView& view, Writes writes, Instant deadline) {
    if (!writes.shared_one.empty()) return replicas.write(view, Bytes(writes.single()), deadline);
    if (writes.many.empty()) return replicas.write(view, std::move(writes.one), deadline);
    return writes.of_client ? replicas.write_batch(view, std::move(writes.many), deadline)
                            : replicas.write_repair(view, std::move(writes.many), deadline);
  }
  static Task<Result<Bytes>> send(Rpc& rpc, NodeId to, const RequestView& view, const Writes& writes,
                                  Instant deadline) {
    if (!writes.shared_one.empty())
      return rpc.call_shared(to, rpc_method::write, {ReplicaService::encode_write(view, {}), writes.shared_one},
                             deadline, RpcPriority::request);
    if (writes.many.empty())
      return rpc.call(to, rpc_method::write, ReplicaService::encode_write(view, writes.one), deadline);
    return rpc.call(to, writes.of_client ? rpc_method::write_batch : rpc_method::write_repair,
                    ReplicaService::encode_mutations(view, writes.many), deadline,
                    writes.of_client ? RpcPriority::request : RpcPriority::bulk);
  }
  static Task<Status> hint(Hints& hints, NodeId target, const Writes& writes) {
    return writes.many.empty() ? hints.store(target, Bytes(writes.single())) : hints.store_all(target, writes.many);
  }
};

/// Mutations of one table and shard.
struct Coordinator::Part {
  TablePtr table;
  Writes writes;
  size_t bytes = 0;
};

/// Puts together what goes to the same replicas.
class Coordinator::Parts {
 public:
  explicit Parts(const Coordinator& coordinator) : cluster_(coordinator.cluster_) {}

  void add(const TablePtr& table, Bytes mutation) {
    Part& part = part_for(table, MutationView::token_of(mutation), mutation.size());
    part.bytes += mutation.size();
    part.writes.many.push_back(std::move(mutation));
  }
  std::vector<Part> take() && {
    for (Part& part : parts_)
      if (part.writes.many.size() == 1) part.writes = {std::move(part.writes.many.front()), {}};
    return std::move(parts_);
  }

 private:
  Part& part_for(const TablePtr& table, int64_t token, size_t bytes) {
    if (table.get() != table_ || shard_ == nullptr || !shard_->range.contains(token)) {
      table_ = table.get();
      shard_ = cluster_.find(table->keyspace, token);
      latest_ = &places_.try_emplace({table->number, shard_ ? shard_->id : ShardId()}, none).first->second;
    }
    if (*latest_ != none && parts_[*latest_].bytes + bytes <= part_bytes) return parts_[*latest_];
    *latest_ = parts_.size();
    return parts_.emplace_back(Part{table, {}});
  }

  static constexpr size_t none = SIZE_MAX;
  const ClusterState& cluster_;
  std::vector<Part> parts_;
  std::map<std::pair<uint32_t, ShardId>, size_t> places_;  // by table and shard: the part that is not full
  // Of the mutation before.
  const Table* table_ = nullptr;
  const Shard* shard_ = nullptr;
  size_t* latest_ = nullptr;
};

struct Coordinator::WriteState : Tally {
  bool hint_counts = false;  // ANY
  /// This node's own copy is awaited where it would answer a read of the same level: a client then reads its own writes
  /// here, even if another replica was faster.
  bool own_awaited = false;
  RequestView view;
  Writes writes;
  Instant deadline;

  bool decided() const { return (reached() && !own_awaited) || hopeless(); }
};

Task<void> Coordinator::write_to(std::shared_ptr<WriteState> state, NodeId node, bool counts) {
  const WriteRules& rules = state->writes.rules;
  if (state->writes.single().size() >= Mutation::large_bytes) [[unlikely]]
    co_await long_turn();
  Status written;
  if (node == rules.stored_at) {
    written = Status();
  } else if (node == options_.self) {
    written =
        co_await with_deadline(state->deadline, Writes::own(replicas_, state->view, state->writes, state->deadline));
  } else if (!liveness_.up(node)) {
    written = fail(ErrorCode::unavailable, "node {} is down", node);
  } else {
    auto reply = co_await Writes::send(rpc_, node, state->view, state->writes, state->deadline);
    if (!reply) written = fail(reply.error());
  }
  const bool hint = !written && written.error().code != ErrorCode::not_found && node != options_.self && rules.hints;
  if (hint && state->hint_counts) {
    if (Status hinted = co_await Writes::hint(hints_, node, state->writes); hinted) written = {};
  }
  if (counts) {
    state->answered(node, written.has_value());
    if (!written) state->count_error(node, written.error());
    if (node == options_.self) state->own_awaited = false;
    if (state->decided()) state->changed.wake_all();
  }
  if (hint && !state->hint_counts) co_await Writes::hint(hints_, node, state->writes);
}

Task<Served<void>> Coordinator::write_once(const TablePtr& table, const Writes& writes, Consistency consistency,
                                           Instant deadline, bool& retry) {
  retry = false;
  auto routed = route(table->keyspace, writes.token(), consistency, true);
  if (!routed) co_return std::unexpected(failure_of(routed.error()));
  if (const Shard* shard = cluster_.shard(routed->view.shards.front().first); !writes.within(*shard)) {
    if (!writes.of_client) co_return std::unexpected(failure(RequestFailure::Kind::timeout, "the shards have changed"));
    Parts parts(*this);
    for (const Bytes& mutation : writes.many) parts.add(table, mutation);
    co_return co_await write_parts(std::move(parts).take(), consistency, deadline);
  }
  Requirement& requirement = routed->requirement;
  const bool own_is_enough = requirement.enough(options_.self);
  if (writes.rules.also) {
    CO_TRY(const Route second, route_to_live(*table, writes.token(), *writes.rules.also));
    requirement.add(second.requirement);
  }
  if (auto lack = too_few_up(requirement, consistency, liveness_)) co_return std::unexpected(std::move(*lack));

  auto state = std::make_shared<WriteState>();
  state->hint_counts = consistency == Consistency::any;
  state->own_awaited = !state->hint_counts && own_is_enough;
  state->expect(requirement, 1);
  const std::vector<NodeId> counted = requirement.all_counted();
  for (NodeId node : counted) state->asked(node);
  state->view = std::move(routed->view);
  state->writes = writes;
  state->deadline = deadline;
  for (NodeId node : counted) tasks_.spawn(write_to(state, node, true));
  for (NodeId node : requirement.others) tasks_.spawn(write_to(state, node, false));
  while (!state->decided()) co_await state->changed.wait();
  if (state->reached()) co_return Served<void>{};
  retry = state->wrong_epoch;
  RequestFailure failed = state->describe(consistency, cluster_);
  // Replicas that refused get the mutation by a hint: it is not true that nothing was done.
  if (failed.kind == RequestFailure::Kind::overloaded) failed.kind = RequestFailure::Kind::failure;
  co_return std::unexpected(std::move(failed));
}

Task<Served<void>> Coordinator::write_encoded(TablePtr table, Bytes mutation, Consistency consistency, Instant deadline,
                                              WriteRules rules) {
  return write_until(std::move(table), {.one = std::move(mutation), .many = {}, .rules = rules}, consistency, deadline);
}

Task<Served<void>> Coordinator::write_versions(TablePtr table, std::vector<Bytes> mutations, Consistency consistency,
                                               Instant deadline) {
  ASSERT(!mutations.empty());
  const int64_t now_s = executor_.clock().wall_now().us / 1'000'000;
  for (Bytes& mutation : mutations)
    if (auto renewed = renew_deletions(mutation, now_s)) mutation = std::move(*renewed);
  return write_until(std::move(table), {{}, std::move(mutations), false}, consistency, deadline);
}

/// Again where the shards have changed, as soon as this node learns of that by the metadata log. Not before: each
/// attempt writes to this node's log, and what would bring the news waits for the same disk.
Task<Served<void>> Coordinator::write_until(TablePtr table, Writes writes, Consistency consistency, Instant deadline) {
  counters_.writes += std::max<size_t>(1, writes.many.size());
  auto permit = requests_.try_acquire();
  if (!permit) co_return std::unexpected(too_many_requests());
  if (writes.one.size() > Mutation::max_bytes)
    co_return std::unexpected(too_large(writes.one.size(), Mutation::max_bytes));
  for (const Bytes& mutation : writes.many)
    if (mutation.size() > Mutation::max_bytes)
      co_return std::unexpected(too_large(mutation.size(), Mutation::max_bytes));
  if (const Shard* own = find_own(table->keyspace, writes.token(), consistency); own && writes.within(*own)) {
    if (writes.rules.stored_at == options_.self) co_return Served<void>{};
    const RequestView view = view_of({&own, 1});
    Status written = co_await with_deadline(deadline, Writes::own(replicas_, view, std::move(writes), deadline));
    if (written) co_return Served<void>{};
    ++counters_.failures;
    Tally one;
    one.quotas.push_back({{{options_.self}, 1}});
    one.count_error(options_.self, written.error());
    co_return std::unexpected(one.describe(consistency, cluster_));
  }
  writes.share();
  for (bool sent_before = false;;) {
    const uint64_t known = metadata_.applied_index();
    bool retry = false;
    auto served = co_await write_once(table, writes, consistency, deadline, retry);
    if (served) co_return served;
    if (co_await waited_for_first_ping(served.error(), deadline)) continue;
    // Replicas got an earlier attempt, and may have taken it.
    if (sent_before) something_done(served.error());
    sent_before = true;
    if (!retry || !co_await metadata_.applied(known + 1, deadline)) {
      ++counters_.failures;
      co_return served;
    }
  }
}

Task<Served<void>> Coordinator::write(TablePtr table, Mutation mutation, Consistency consistency, Instant deadline) {
  if (mutation.empty()) return finished(Served<void>{});
  return write_encoded(std::move(table), std::move(mutation).take(), consistency, deadline);
}

Task<Served<void>> Coordinator::write_if(const ConditionalWrite& write) {
  auto permit = has_room_for_paxos() ? requests_.try_acquire() : std::nullopt;
  if (!permit) co_return std::unexpected(too_many_requests());
  co_return co_await paxos_.write_if(write);
}

// Batches.

Task<Served<void>> Coordinator::write_parts(std::vector<Part> parts, Consistency consistency, Instant deadline) {
  if (parts.size() == 1) {
    Part& only = parts.front();
    co_return co_await write_until(std::move(only.table), std::move(only.writes), consistency, deadline);
  }
  TaskGroup writing(executor_);
  std::optional<RequestFailure> failed;
  for (Part& part : parts) {
    writing.spawn([](Task<Served<void>> write, std::optional<RequestFailure>& out) -> Task<void> {
      auto served = co_await std::move(write);
      if (!served && !out) out = std::move(served.error());
    }(write_until(std::move(part.table), std::move(part.writes), consistency, deadline), failed));
  }
  co_await writing.join();
  if (!failed) co_return Served<void>{};
  something_done(*failed);
  co_return std::unexpected(std::move(*failed));
}

Task<Served<void>> Coordinator::write_batch(std::vector<TableMutation> mutations, bool logged, Consistency consistency,
                                            Instant deadline) {
  std::erase_if(mutations, [](const TableMutation& entry) { return entry.mutation.empty(); });
  if (mutations.empty()) co_return Served<void>{};
  if (!logged || mutations.size() == 1) co_return co_await write_all(std::move(mutations), consistency, deadline);
  co_return co_await run_to_end(tasks_, write_logged(std::move(mutations), consistency, deadline));
}

Task<Served<void>> Coordinator::write_all(std::vector<TableMutation> mutations, Consistency consistency,
                                          Instant deadline) {
  Parts parts(*this);
  for (TableMutation& each : mutations) parts.add(each.table, std::move(each.mutation).take());
  return write_parts(std::move(parts).take(), consistency, deadline);
}

Task<Served<void>> Coordinator::write_logged(std::vector<TableMutation> mutations, Consistency consistency,
                                             Instant deadline) {
  if (batches_.refusing())
    co_return std::unexpected(failure(RequestFailure::Kind::overloaded, "this node leaves the cluster"));
  std::vector<BytesView> encoded;
  for (const TableMutation& each : mutations) encoded.push_back(each.mutation.encoded());
  Bytes batch = BatchLog::encode(encoded);
  if (batch.size() > Mutation::max_bytes)
    co_return std::unexpected(failure(RequestFailure::Kind::invalid, "Batch too large"));
  const auto kept = co_await batches_.keep(std::move(batch), deadline);
  if (!kept) {
    // It may be written down all the same, here or on another node: a timeout, after which clients try again.
    RequestFailure failed = failure(RequestFailure::Kind::timeout, "the batch log could not be written");
    if (kept.error().code == ErrorCode::no_space) failed.message += ": " + full_disks({options_.self}, cluster_);
    failed.required = 1;
    failed.of_batch_log = true;
    co_return std::unexpected(std::move(failed));
  }
  auto served = co_await write_all(std::move(mutations), consistency, deadline);
  if (served) {
    batches_.forget(*kept);
  } else {
    batches_.finish(*kept);
    something_done(served.error());
  }
  co_return served;
}

/// For a batch that goes on after its request ended: a hint for each replica is enough.
Task<bool> Coordinator::write_from_batch(Bytes mutation, Duration age) {
  const auto view = MutationView::decode(mutation);
  if (!view) co_return true;
  TablePtr table = schema_.table(view->table);
  if (!table) co_return schema_.was_dropped(view->table);
  // Its shard's replicas may have purged a tombstone that hides it, without asking this node.
  const Shard* shard = cluster_.find(table->keyspace, view->token);
  const std::chrono::seconds grace(table->number_option("gc_grace_seconds", 864'000));
  if (age > BatchLog::window + grace && shard != nullptr && !shard->holds(options_.self)) {
    if (!executor_.clock().is_trusted()) co_return false;
    member_.options.log.warning("a write of a logged batch to {}.{} is dropped: it is older than gc_grace_seconds",
                                table->keyspace, table->name);
    co_return true;
  }
  // After the deadline a hint would send it again. Its first copy and that one's hint may be ahead on a slow link.
  const Instant deadline = executor_.now() + 2s + slowest_transfer(3 * mutation.size());
  co_return (co_await write_encoded(std::move(table), std::move(mutation), Consistency::any, deadline)).has_value();
}

Duration Coordinator::oldest_waiting() {
  const Instant hints_since = hints_.deliverable_since();
  const Instant since = std::min(hints_since, batches_.finishing_since(hints_since));
  if (since == Instant{INT64_MIN}) return Duration::max();
  return executor_.now() - std::min(since, executor_.now());
}

Status Coordinator::start() { return batches_.start(); }

// Reads.

struct Coordinator::ReadState : Tally, std::enable_shared_from_this<ReadState> {
  size_t spare = 0;  // replicas that could still be asked
  RequestView view;
  ReadCommand command;
  Instant deadline;
  struct Answer {
    NodeId node;
    bool digest_only = false;
    Bytes bytes;
  };
  static std::optional<uint64_t> digest(const Answer& answer) {
    if (!answer.digest_only) return digest_of(answer.bytes);
    if (answer.bytes.size() != sizeof(uint64_t)) return std::nullopt;
    return load_little_endian<uint64_t>(answer.bytes.data());
  }
  std::vector<Answer> answers;
  bool data_present() const {
    return std::ranges::any_of(answers, [](const Answer& answer) { return !answer.digest_only; });
  }
  void trace_answers(Trace& trace) const {
    for (const Answer& answer : answers)
      trace.add(answer.digest_only ? "Replica has answered with a digest" : "Replica has answered with data",
                answer.node);
  }
  /// What comes of it holds the core for long.
  bool has_long_answer() const {
    return std::ranges::any_of(answers, [](const Answer& answer) { return answer.bytes.size() >= long_answer_bytes; });
  }
  /// Whether all have the same, by their digests.
  bool equal() const {
    return std::ranges::adjacent_find(answers, std::ranges::not_equal_to(), digest) == answers.end();
  }
  std::vector<ReadResult> decoded;  // of the first answers, whose bytes are freed: a row may have 16 MiB
  Result<MergedResults> merge() {
    while (decoded.size() < answers.size()) {
      TRY(ReadResult result, ReadResult::decode(std::exchange(answers[decoded.size()].bytes, {})));
      decoded.push_back(std::move(result));
    }
    return merge_results(command, decoded);
  }
  bool ready() const { return reached() && data_present(); }
  bool over() const { return ready() || (outstanding == 0 && spare == 0); }
};

void Coordinator::ask(const std::shared_ptr<ReadState>& state, NodeId node, bool digest_only) {
  state->asked(node);
  tasks_.spawn(read_from(state, node, digest_only));
}

Task<void> Coordinator::read_from(std::shared_ptr<ReadState> state, NodeId node, bool digest_only) {
  Result<Bytes> reply;
  if (node == options_.self) {
    reply = co_await replicas_.read(state->view, state->command, digest_only, state->deadline);
  } else {
    const Instant began = executor_.now();
    reply = co_await rpc_.call(node, rpc_method::read,
                               ReplicaService::encode_read(state->view, state->command, digest_only), state->deadline);
    if (reply) usual_read_ += (executor_.now() - began - usual_read_) / 16;
  }
  state->answered(node, reply.has_value());
  if (reply) {
    state->answers.push_back({node, digest_only, std::move(*reply)});
  } else {
    state->count_error(node, reply.error());
  }
  if (state->over() || !reply) state->changed.wake_all();
}

/// Waits for the answers. Replicas that were left out are asked, one after the other, when those asked take longer than
/// usual or fail.
Task<void> Coordinator::gather(ReadState& state, std::span<const NodeId> spare) {
  state.spare = spare.size();
  Timer hurry(executor_);
  size_t failed = 0;
  Instant until = Instant::never();
  while (!state.over()) {
    const bool late = executor_.now() >= until, more_failed = state.failed.size() + state.timeouts > failed;
    if (state.spare > 0 && (late || more_failed)) {
      ++counters_.speculations;
      ask(state.shared_from_this(), spare[spare.size() - state.spare--], false);
      failed = state.failed.size() + state.timeouts;
      until = Instant::never();
    }
    if (state.spare > 0 && until == Instant::never()) {
      until = executor_.now() + std::clamp<Duration>(usual_read_ * 4, 2ms, 200ms);
      hurry.arm(until, [&state] { state.changed.wake_all(); });
    }
    co_await state.changed.wait();
  }
}

Result<Coordinator::Route> Coordinator::route_read(const TablePtr& table, ReadCommand& command,
                                                   Consistency consistency) const {
  if (consistency == Consistency::any) return fail(ErrorCode::invalid_argument, "ANY is not for reads");
  if (command.single) return route(table->keyspace, command.token, consistency, false);
  // A range: from the shard of its first token on, as many shards as have the same replicas.
  const Bytes first = token_key(table->number, INT64_MIN);
  if (command.from < first) command.from = first;
  if (command.from.size() < 12) return fail(ErrorCode::invalid_argument, "a range of malformed keys");
  const Shard* shard = cluster_.find(table->keyspace, token_in_key(command.from));
  if (shard == nullptr) return fail(ErrorCode::not_found, "keyspace {} has no shards", table->keyspace);
  const auto asked_of = [](const Shard& of) {
    std::pair asked(of.replicas, of.settling ? of.target : std::vector<NodeId>());
    std::ranges::sort(asked.first);
    std::ranges::sort(asked.second);
    return asked;
  };
  const auto replicas = asked_of(*shard);
  std::vector<const Shard*> covered;
  int64_t token = token_in_key(command.from);
  while (true) {
    shard = cluster_.find(table->keyspace, token);
    if (asked_of(*shard) != replicas) {
      command.to = token_key(table->number, token);  // the next shard lives elsewhere: stop in front of it
      break;
    }
    if (std::ranges::find(covered, shard) == covered.end()) {
      if (covered.size() == max_shards_at_once) {
        command.to = token_key(table->number, token);
        break;
      }
      covered.push_back(shard);
    }
    // The range that goes round ends the walk; so does the table's last token.
    const bool last = token > shard->range.to || shard->range.to == INT64_MAX;
    const Bytes end = last ? after_prefix(first.substr(0, 4)) : token_key(table->number, shard->range.to + 1);
    if (!command.to.empty() && command.to <= end) break;
    if (last) {
      command.to = end;
      break;
    }
    token = shard->range.to + 1;
  }
  TRY(Requirement requirement, require(consistency, *covered.front(), false, cluster_, options_.datacenter));
  spoil(requirement);
  return Route{std::move(requirement), view_of(covered)};
}

/// The page of a range that was cut where the replicas change is not the last one.
static void end_page(const ReadCommand& command, BytesView asked_to, ReadPage& page) {
  if (command.single || !page.complete || command.to.size() < 12 || command.to == asked_to) return;
  page.complete = false;
  page.next = command.to;
}

static Served<ReadPage> page_of(ReplicaRead& reading) {
  const ReadCommand& command = reading.command();
  auto live = live_page(command, std::move(reading).take());
  if (!live) return std::unexpected(failure_of(live.error()));
  return std::move(*live);
}

Task<Served<ReadPage>> Coordinator::read_once(const TablePtr& table, ReadCommand& command, Consistency consistency,
                                              Instant deadline, bool& retry) {
  const Result<Route> route = route_read(table, command, consistency);
  if (!route) co_return std::unexpected(failure_of(route.error()));
  if (route->requirement.enough(options_.self)) {
    ReplicaRead reading = replicas_.reading(command);
    Result<bool> done = replicas_.begin_read(reading);
    if (done && !*done) done = co_await replicas_.finish_read(reading, route->view, deadline);
    // What cannot be read here, another replica may have.
    if (done) co_return page_of(reading);
  }
  const Requirement& requirement = route->requirement;
  std::vector<NodeId> up;
  for (NodeId node : requirement.all_counted())
    if (liveness_.up(node)) up.push_back(node);
  if (auto lack = too_few_up(requirement, consistency, liveness_)) co_return std::unexpected(std::move(*lack));
  // Of equally near replicas, one asks that with the next id, for whatever shard: its requests then share messages.
  if (std::ranges::count(up, options_.self) > 0)
    std::ranges::sort(up, {}, [&](NodeId node) { return static_cast<uint32_t>(node.value - options_.self.value); });
  sort_nearest_first(up, options_.self, cluster_.ring().places());

  auto state = std::make_shared<ReadState>();
  state->command = command;
  state->expect(requirement);
  state->view = route->view;
  state->deadline = deadline;
  std::vector<NodeId> spare;
  for (NodeId node : up) {
    const auto lacks = [&](const Tally::Quota& quota) {
      return quota.counts(node) && quota.outstanding < quota.required;
    };
    if (std::ranges::any_of(state->quotas, lacks)) {
      ask(state, node, state->outstanding > 0);
    } else {
      spare.push_back(node);
    }
  }
  co_await gather(*state, spare);
  if (command.trace != nullptr) state->trace_answers(*command.trace);
  if (!state->ready()) {
    retry = state->wrong_epoch;
    RequestFailure failed = state->describe(consistency, cluster_);
    failed.data_present = state->data_present();
    co_return std::unexpected(std::move(failed));
  }

  if (state->has_long_answer()) co_await long_turn();
  if (!state->equal() && !options_.defects.has(defect::stale_read_repair)) {
    ++counters_.digest_mismatches;
    if (command.trace != nullptr) command.trace->add("Digest mismatch: repairing the replicas");
    co_return co_await reconcile(state, *route, deadline, retry);
  }
  const auto data = std::ranges::find(state->answers, false, &ReadState::Answer::digest_only);
  auto live = live_page(command, std::move(data->bytes));
  if (!live) co_return std::unexpected(failure_of(live.error()));
  co_return std::move(*live);
}

/// Brings each replica that answered what it lacks. Returns those that have everything then.
Task<std::vector<NodeId>> Coordinator::repair(const ReadState& state, std::vector<std::vector<Bytes>> repairs) {
  std::vector<NodeId> complete;
  TaskGroup repairing(executor_);
  for (size_t i = 0; i < repairs.size(); ++i) {
    if (repairs[i].empty()) {
      complete.push_back(state.answers[i].node);
      continue;
    }
    ++counters_.read_repairs;
    repairing.spawn([](Coordinator& self, const ReadState& of, NodeId node, std::vector<Bytes> mutations,
                       std::vector<NodeId>& out) -> Task<void> {
      for (Bytes& mutation : mutations) {
        Status sent;
        if (node == self.options_.self) {
          std::vector<Bytes> own;
          own.push_back(std::move(mutation));
          sent = co_await self.replicas_.write_repair(of.view, std::move(own), of.deadline);
        } else {
          sent = co_await ReplicaService::bring(self.rpc_, node, of.view, mutation, of.deadline, RpcPriority::request);
        }
        if (!sent) co_return;
      }
      out.push_back(node);
    }(*this, state, state.answers[i].node, std::move(repairs[i]), complete));
  }
  co_await repairing.join();
  co_return complete;
}

/// Replicas differ: reads everything from as many as the level wants, repairs those that lack something, and answers
/// with the merged rows once as many have them: a later read must not see less than this one.
Task<Served<ReadPage>> Coordinator::reconcile(std::shared_ptr<ReadState> first, const Route& route, Instant deadline,
                                              bool& retry) {
  auto state = std::make_shared<ReadState>();
  state->expect(route.requirement);
  state->view = first->view;
  state->deadline = deadline;
  state->command = first->command;
  first->answers.clear();
  // With a limit in each partition an answer would not say what it left out there.
  state->command.per_partition_limit = UINT32_MAX;
  for (NodeId node : route.requirement.all_counted())
    if (liveness_.up(node)) ask(state, node, false);
  while (!state->over()) co_await state->changed.wait();
  if (!state->reached()) {
    retry = state->wrong_epoch;
    co_return std::unexpected(state->describe(Consistency::quorum, cluster_));
  }

  RequestFailure failed = failure(RequestFailure::Kind::timeout, "replicas that differ could not be repaired");
  failed.data_present = true;
  while (state->decoded.size() < state->answers.size()) {
    if (state->has_long_answer()) co_await long_turn();
    auto merged = state->merge();
    if (!merged) co_return std::unexpected(failure_of(merged.error()));
    Tally complete;
    complete.expect(route.requirement);
    for (NodeId node : co_await repair(*state, std::move(merged->repairs))) {
      complete.asked(node);
      complete.answered(node, true);
    }
    if (complete.reached()) {
      state->decoded.clear();
      auto live = live_page(state->command, merged->merged.encode());
      if (!live) co_return std::unexpected(failure_of(live.error()));
      limit_page(state->command, *live);
      co_return std::move(*live);
    }
    failed.required = complete.missed().required;
    failed.received = complete.missed().received;
    // A replica took no write, for its disk may be full. One that has not answered yet may have everything.
    while (state->outstanding > 0 && state->answers.size() == state->decoded.size()) co_await state->changed.wait();
  }
  co_return std::unexpected(std::move(failed));
}

Task<Served<ReadPage>> Coordinator::read_serial(const TablePtr& table, const ReadCommand& command, Consistency serial,
                                                Instant deadline) {
  ASSERT(command.single);
  if (!has_room_for_paxos()) return finished(Served<ReadPage>(std::unexpected(too_many_requests())));
  return paxos_.read(table, command, serial, deadline);
}

Task<Served<ReadPage>> Coordinator::read(const TablePtr& table, const ReadCommand& command, Consistency consistency,
                                         Instant deadline) {
  ++counters_.reads;
  auto permit = requests_.try_acquire();
  if (!permit) co_return std::unexpected(too_many_requests());
  const bool may_be_own = command.single && consistency != Consistency::any;
  if (const Shard* own = may_be_own ? find_own(table->keyspace, command.token, consistency) : nullptr) {
    ReplicaRead reading = replicas_.reading(command);
    Result<bool> done = replicas_.begin_read(reading);
    if (done && !*done) done = co_await replicas_.finish_read(reading, view_of({&own, 1}), deadline);
    // What cannot be read yet is waited for below.
    if (done) co_return page_of(reading);
  }
  if (is_serial(consistency)) co_return co_await read_serial(table, command, consistency, deadline);
  ReadCommand asked = command;
  while (true) {
    const uint64_t known = metadata_.applied_index();
    bool retry = false;
    auto page = co_await read_once(table, asked, consistency, deadline, retry);
    if (page) {
      end_page(asked, command.to, *page);
      co_return page;
    }
    page.error().consistency = consistency;
    if (!retry || !co_await metadata_.applied(known + 1, deadline)) {
      ++counters_.failures;
      co_return page;
    }
    asked.to = command.to;
  }
}

}  // namespace asterism::tables
