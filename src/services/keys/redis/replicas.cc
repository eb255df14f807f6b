#include "services/keys/redis/replicas.h"

#include "engine/base/proto_fields.h"
#include "engine/runtime/timeout.h"

namespace asterism::keys {

namespace {

constexpr RpcMethod version_rpc = 801, stale_read_rpc = 810;
/// The primary answers instead of a replica that takes longer.
constexpr Duration stale_read_limit = 1s;
constexpr Duration barrier_every = 1s;
constexpr Duration measure_every = 100ms, measure_limit = 1s, applied_poll = 10ms, version_limit = 200ms;

}  // namespace

Replicas::Replicas(const ServiceContext& context, KeyGroups& groups)
    : context_(context),
      groups_(groups),
      staleness_max_(context.settings.number(staleness_max_setting).value_or(0) * 1ms),
      tasks_(context.executor) {
  context.member.rpc.handle(version_rpc, [this](RpcRequest request) { return tell_version(std::move(request)); });
  context.member.rpc.handle(stale_read_rpc,
                            [this](RpcRequest request) { return serve_stale_read(std::move(request)); });
}

Task<OutcomePtr> Replicas::read_own(uint32_t group, const Calls& calls) {
  if (for_stale_read(group) == nullptr) co_return nullptr;
  const uint32_t known_groups = groups_.slot_groups();
  OutcomePtr outcome = co_await groups_.read_replica(group, calls, Stage::Mode::trial, Stage::Room::on_request);
  co_return known_groups == groups_.slot_groups() ? std::move(outcome) : nullptr;
}

// A stale read: the group with its depth in the upper bits (varint), and the calls as one field of Reads. The answer is
// their outcome.
constexpr unsigned stale_depth_shift = 16;

Task<OutcomePtr> Replicas::read_nearby(uint32_t group, const Calls& calls) {
  const GroupInfo* info = groups_.info(group);
  if (info == nullptr || info->has_replica(context_.self)) co_return co_await read_own(group, calls);
  const NodePlaces& places = context_.member.cluster.ring().places();
  const auto is_near = [&](NodeId node) { return distance(context_.self, node, places) != Distance::elsewhere; };
  const auto replica = std::ranges::find_if(
      info->replicas, [&](NodeId node) { return is_near(node) && context_.member.liveness.up(node); });
  if (replica == info->replicas.end() || is_near(groups_.primary(group))) co_return nullptr;
  Bytes request;
  ByteWriter(request).varint(group | groups_.set().depth_of(group) << stale_depth_shift);
  calls.append_to(request, proto::Reads::kCallsFieldNumber);
  const Result<Bytes> answer = co_await context_.member.rpc.call(*replica, stale_read_rpc, std::move(request),
                                                                 context_.executor.now() + stale_read_limit);
  co_return answer ? decode_outcome(*answer).value_or(nullptr) : nullptr;
}

Task<Result<Bytes>> Replicas::serve_stale_read(RpcRequest request) {
  ByteReader in(request.payload);
  const uint64_t named = in.varint();
  const auto group = static_cast<uint32_t>(named % (1 << stale_depth_shift));
  ProtoReader field(in.rest());
  if (in.failed() || group > slot_groups_max || !field.next())
    co_return fail(ErrorCode::corrupt, "a malformed stale read");
  CO_TRY(const Calls calls, Calls::in(field.bytes()));
  const OutcomePtr outcome = co_await read_own(group, calls);
  if (outcome == nullptr || named >> stale_depth_shift != groups_.set().depth_of(group))
    co_return fail(ErrorCode::unavailable, "this replica serves no stale reads now");
  co_return outcome->encode();
}

const Machine* Replicas::for_stale_read(uint32_t group) {
  const Machine* replica = groups_.replica(group);
  // A replica that is still being filled has no version.
  if (replica == nullptr || replica->head().version == 0) return nullptr;
  keep_current(group);
  Freshness& known = freshness_[group];
  const bool is_due = !known.measured_at || context_.executor.now() - *known.measured_at >= measure_every;
  if (is_due && !std::exchange(known.is_measuring, true)) tasks_.spawn(measure_in_background(group));
  return staleness_max_ == 0s || staleness(group).value_or(Duration::max()) <= staleness_max_ ? replica : nullptr;
}

/// A primary lets those replicas lag that ask for no barriers.
void Replicas::keep_current(uint32_t group) {
  Instant& next = freshness_[group].next_barrier;
  if (group == standalone_group || context_.executor.now() < next) return;
  next = context_.executor.now() + barrier_every;
  tasks_.spawn(ask_for_barrier(groups_.set().id(group)));
}

Task<void> Replicas::ask_for_barrier(ShardId group) {
  (void)co_await with_timeout(barrier_every, context_.member.local_groups.read_barrier(group));
}

std::optional<Duration> Replicas::staleness(uint32_t group) const {
  const std::optional<Instant> complete_at = freshness_[group].complete_at;
  if (!complete_at || groups_.replica(group) == nullptr) return std::nullopt;
  return context_.executor.now() - *complete_at;
}

Task<Status> Replicas::measure(uint32_t group) {
  const Instant asked_at = context_.executor.now(), until = asked_at + measure_limit;
  freshness_[group].measured_at = asked_at;
  CO_TRY(const Head primary, co_await groups_.head(group, until));
  for (const Machine* own = groups_.replica(group); own != nullptr && context_.executor.now() < until;
       own = groups_.replica(group)) {
    if (own->head().version >= primary.version) {
      freshness_[group].complete_at = std::max(freshness_[group].complete_at.value_or(asked_at), asked_at);
      break;
    }
    co_await sleep_for(applied_poll);
  }
  co_return Status();
}

Task<void> Replicas::measure_in_background(uint32_t group) {
  (void)co_await measure(group);
  freshness_[group].is_measuring = false;
}

Task<Result<Bytes>> Replicas::tell_version(RpcRequest request) {
  const auto group = static_cast<uint32_t>(ByteReader(request.payload).varint());
  const Machine* replica = groups_.replica(group);
  if (replica == nullptr) co_return fail(ErrorCode::not_found, "this node has no replica of the group");
  keep_current(group);
  Bytes version;
  ByteWriter(version).varint(replica->head().version);
  co_return version;
}

Task<void> Replicas::ask_version(uint32_t group, NodeId node, std::map<NodeId, uint64_t>& into) {
  Bytes request;
  ByteWriter(request).varint(group);
  const Result<Bytes> version =
      co_await context_.member.rpc.call(node, version_rpc, std::move(request), context_.executor.now() + version_limit);
  if (version) into[node] = ByteReader(*version).varint();
}

Task<std::map<NodeId, uint64_t>> Replicas::versions(uint32_t group) {
  std::map<NodeId, uint64_t> all;
  TaskGroup calls(context_.executor);
  if (const GroupInfo* info = groups_.info(group))
    for (const NodeId node : info->replicas)
      if (context_.member.liveness.up(node)) calls.spawn(ask_version(group, node, all));
  co_await calls.join();
  co_return all;
}

}  // namespace asterism::keys
