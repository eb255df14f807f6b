#include "engine/cluster/metadata_service.h"

#include "engine/base/retry.h"
#include "engine/cluster/metadata.pb.h"
#include "engine/cluster/metadata_relay.h"
#include "engine/cluster/rpc_methods.h"
#include "engine/raft/host.h"
#include "engine/runtime/timeout.h"

namespace asterism {

constexpr Duration retry_delay = 20ms, barrier_limit = 3s;

MetadataService::MetadataService(NodeId self, Executor& executor, Rpc& rpc, raft::Host& host, Log log)
    : self_(self), executor_(executor), rpc_(rpc), host_(host), log_(std::move(log)) {
  rpc.handle(rpc_method::metadata_wait, [this](RpcRequest request) { return serve_wait(std::move(request)); });
  rpc.handle(rpc_method::metadata_propose, [this](RpcRequest request) { return serve_propose(std::move(request)); });
}

MetadataService::~MetadataService() = default;

void MetadataService::relay_among(const ClusterState& cluster, const Liveness& liveness, Defects defects) {
  relay_ = std::make_unique<MetadataRelay>(self_, executor_, rpc_, host_, *this, cluster, liveness, log_,
                                           std::move(defects));
}

Status MetadataService::start(raft::Configuration first) {
  TRY_STATUS(host_.add_group(metadata_shard, std::move(first), *this));
  if (relay_) relay_->start();
  return {};
}

void MetadataService::stop() {
  if (relay_) relay_->stop();
}

NodeId MetadataService::leader() const {
  return relay_ && relay_->is_needed() ? relay_->told_leader() : host_.leader(metadata_shard);
}

void MetadataService::on_progress() {
  if (relay_) relay_->note_progress();
}

Result<Bytes> MetadataService::apply(const group::Entry& entry) {
  Result<Bytes> outcome = state_.apply(entry.index.value, entry.bytes());
  waiting_.wake_all();
  return outcome;
}

Status MetadataService::restore(BytesView snapshot) {
  TRY_STATUS(state_.restore(snapshot));
  waiting_.wake_all();
  return {};
}

// Reply of metadata_propose: varint index, u8 0 and the outcome's bytes, or u8 1, u8 code and message.

static Bytes encode_committed(const group::Committed& committed) {
  Bytes reply;
  ByteWriter out(reply);
  out.varint(committed.index.value);
  out.u8(committed.outcome ? 0 : 1);
  if (committed.outcome) {
    out.raw(*committed.outcome);
  } else {
    out.u8(static_cast<uint8_t>(committed.outcome.error().code));
    out.raw(committed.outcome.error().message);
  }
  return reply;
}

static Result<group::Committed> decode_committed(BytesView reply) {
  ByteReader in(reply);
  group::Committed committed{group::LogIndex{in.varint()}, Bytes{}};
  const bool failed = in.u8() != 0;
  const uint8_t code = failed ? in.u8() : 0;
  if (in.failed() || code > static_cast<uint8_t>(ErrorCode::internal))
    return fail(ErrorCode::corrupt, "malformed reply to a metadata proposal");
  if (failed) {
    committed.outcome = fail(Error{static_cast<ErrorCode>(code), std::string(in.rest())});
  } else {
    committed.outcome = Bytes(in.rest());
  }
  return committed;
}

Task<Result<Bytes>> MetadataService::serve_wait(RpcRequest request) {
  ByteReader in(request.payload);
  const uint64_t index = in.varint();
  if (in.failed()) co_return fail(ErrorCode::corrupt, "malformed request to wait for the metadata log");
  CO_TRY_STATUS(co_await applied(index, request.deadline));
  co_return Bytes{};
}

/// Waits until the nodes that are connected have applied the log up to `index`, or for propagation_limit.
Task<void> MetadataService::propagate(uint64_t index) {
  if (relay_ && relay_->is_used()) co_return co_await relay_->wait_for_all(index, executor_.now() + propagation_limit);
  Bytes payload;
  ByteWriter(payload).varint(index);
  TaskGroup waiting(executor_);
  for (NodeId node : host_.raft(metadata_shard).configuration().members()) {
    if (node == self_ || !rpc_.connected(node)) continue;
    waiting.spawn([](Rpc& rpc, NodeId to, Bytes request, Instant until) -> Task<void> {
      (void)co_await rpc.call(to, rpc_method::metadata_wait, std::move(request), until);
    }(rpc_, node, payload, executor_.now() + propagation_limit));
  }
  co_await waiting.join();
}

Status MetadataService::check_size(size_t record_bytes) {
  constexpr uint64_t changes_unmeasured = 64;
  if (record_bytes > max_record_bytes)
    return fail(ErrorCode::too_large, "the definition has {} bytes; the limit is {}", record_bytes, max_record_bytes);
  if (record_bytes <= always_taken_bytes) return {};
  const uint64_t changes = applied_index() - measured_at_;
  if (changes >= changes_unmeasured || (changes > 0 && known_bytes_ + record_bytes > max_state_bytes)) {
    known_bytes_ = state_.snapshot().size();
    measured_at_ = applied_index();
  }
  if (known_bytes_ + record_bytes <= max_state_bytes) {
    known_bytes_ += record_bytes;
    return {};
  }
  return fail(ErrorCode::too_large,
              "all definitions of this cluster together have {} MiB; the limit is {}: drop tables, topics or users",
              known_bytes_ >> 20, max_state_bytes >> 20);
}

/// News of members, moves and leaders.
static bool concerns_cluster(BytesView record) {
  meta::Record parsed;
  return parsed.ParseFromArray(record.data(), static_cast<int>(record.size())) &&
         parsed.section() == ClusterState::section_name;
}

Task<Result<Bytes>> MetadataService::serve_propose(RpcRequest request) {
  const size_t bytes = request.payload.size();
  // A change of members must be able to end, however large the definitions are.
  if (Status fits = check_size(bytes); !fits && (bytes > max_record_bytes || !concerns_cluster(request.payload)))
    co_return fail(std::move(fits).error());
  CO_TRY(auto committed, co_await host_.propose(metadata_shard, std::move(request.payload)));
  co_return encode_committed(committed);
}

Task<Result<Bytes>> MetadataService::propose_once(Bytes record, Instant deadline, bool& retry) {
  retry = false;
  const NodeId to = leader();
  if (!to) {
    retry = true;
    co_return fail(ErrorCode::unavailable, "the metadata log has no leader");
  }
  auto reply = co_await rpc_.call(to, rpc_method::metadata_propose, std::move(record), deadline);
  if (!reply) {
    retry = was_turned_down(reply.error());
    if (reply.error().code == ErrorCode::not_found) {
      retry = true;
      co_return fail(ErrorCode::unavailable, "the leader of the metadata log is not known here yet");
    }
    co_return fail(std::move(reply).error());
  }
  CO_TRY(auto committed, decode_committed(*reply));
  CO_TRY_STATUS(co_await applied(committed.index.value, deadline));
  co_return std::move(committed.outcome);
}

Task<Result<Bytes>> MetadataService::propose(std::string section, Bytes command, Instant deadline) {
  co_return co_await propose_record(MetadataState::encode_record(section, command), deadline);
}

Task<Status> MetadataService::propose_idempotent(std::string section, Bytes command, Instant deadline) {
  for (;; co_await sleep_for(10ms)) {
    const Result<Bytes> outcome = co_await propose(section, command, deadline);
    if (outcome) co_return Status{};
    if (outcome.error().code != ErrorCode::closed || executor_.now() >= deadline) co_return fail(outcome.error());
  }
}

Task<Result<Bytes>> MetadataService::propose_record(Bytes record, Instant deadline) {
  auto outcome = co_await commit(std::move(record), deadline);
  if (outcome) co_await propagate(applied_index());
  co_return outcome;
}

Task<Result<Bytes>> MetadataService::tell(std::string section, Bytes command, Instant deadline) {
  co_return co_await commit(MetadataState::encode_record(section, command), deadline);
}

Task<Result<Bytes>> MetadataService::commit(Bytes record, Instant deadline) {
  while (true) {
    bool retry = false;
    auto outcome = co_await propose_once(record, deadline, retry);
    if (!retry || executor_.now() + retry_delay >= deadline) co_return outcome;
    co_await sleep_for(retry_delay);
  }
}

Task<Status> MetadataService::wait_applied(uint64_t index) {
  while (state_.applied_index() < index) co_await waiting_.wait();
  co_return Status{};
}

Task<Status> MetadataService::applied(uint64_t index, Instant deadline) {
  if (state_.applied_index() >= index) co_return Status{};
  co_return co_await with_deadline(deadline, wait_applied(index));
}

Task<Status> MetadataService::barrier_loop() {
  while (true) {
    const bool is_relayed = relay_ && relay_->is_needed();
    Status done = co_await (is_relayed ? relay_->barrier() : host_.read_barrier(metadata_shard));
    if (done) co_return done;
    co_await sleep_for(retry_delay);
  }
}

Task<Status> MetadataService::barrier(Instant deadline) {
  CO_TRY_STATUS(co_await with_deadline(deadline, barrier_loop()));
  // Raft counts the records that were refused as applied.
  CO_TRY_STATUS(state_.check_guard());
  knows_past_ = true;
  co_return Status{};
}

Task<void> MetadataService::know_past() {
  while (!knows_past_) {
    const Status done = co_await barrier(executor_.now() + barrier_limit);
    if (!done && done.error().code == ErrorCode::unsupported) co_await sleep_for(barrier_limit);
  }
}

}  // namespace asterism
