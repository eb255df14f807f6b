#include "services/tables/coordinator/trace_store.h"

#include "services/tables/coordinator/trace.pb.h"
#include "services/tables/language/timeuuid.h"

namespace asterism::tables {

namespace {

/// The request is the id of a trace, or empty for all.
constexpr RpcMethod fetch_traces_method = 125;
/// An id is a timeuuid whose last four bytes are the coordinator's NodeId.
constexpr size_t trace_coordinator_offset = 12;

}  // namespace

TraceStore::TraceStore(NodeId self, const Clock& clock, Random& random, Rpc& rpc, const ClusterState& cluster,
                       const Liveness& liveness)
    : self_(self), clock_(clock), random_(random), rpc_(rpc), cluster_(cluster), liveness_(liveness) {
  rpc.handle(fetch_traces_method,
             [this](const RpcRequest& request) { return finished(Result<Bytes>(find(request.payload))); });
}

std::unique_ptr<Trace> TraceStore::begin() {
  Bytes uuid = random_timeuuid(timeuuid_ticks(clock_.wall_now().us), random_);
  store_big_endian(uuid.data() + trace_coordinator_offset, self_.value);
  TraceId id{};
  ASSERT(uuid.size() == id.size());
  std::memcpy(id.data(), uuid.data(), id.size());
  return std::make_unique<Trace>(id, clock_);
}

void TraceStore::keep(const Trace& trace, const TraceOrigin& origin) {
  pb::TraceSessions one;
  pb::TraceSession& session = *one.add_sessions();
  session.set_id(Bytes(trace.id().begin(), trace.id().end()));
  session.set_coordinator(self_.value);
  session.set_role(origin.role);
  session.set_client_host(origin.client_host);
  session.set_request(origin.request);
  session.set_started_us(trace.started_at().us);
  session.set_duration_us(trace.elapsed() / 1us);
  for (const auto& [name, value] : trace.parameters()) {
    pb::TraceParameter& parameter = *session.add_parameters();
    parameter.set_name(name);
    parameter.set_value(value);
  }
  for (const Trace::Event& event : trace.events()) {
    pb::TraceEvent& added = *session.add_events();
    added.set_activity(event.activity);
    added.set_source(event.source ? event.source.value : self_.value);
    added.set_elapsed_us(event.elapsed / 1us);
  }
  kept_.push_back({.id = session.id(), .ended = clock_.now(), .encoded = one.SerializeAsString()});
  bytes_ += kept_.back().encoded.size();
  evict();
}

void TraceStore::evict() {
  while (!kept_.empty() && (bytes_ > bytes_max || clock_.now() - kept_.front().ended > age_max)) {
    bytes_ -= kept_.front().encoded.size();
    kept_.pop_front();
  }
}

Bytes TraceStore::find(BytesView id) {
  evict();
  Bytes found;
  for (const Kept& kept : kept_)
    if (id.empty() || kept.id == id) found += kept.encoded;
  return found;
}

Task<Result<Bytes>> TraceStore::fetch(Bytes id, Instant deadline) {
  if (id.size() != sizeof(TraceId)) co_return Bytes();
  const NodeId coordinator{load_big_endian<uint32_t>(id.data() + trace_coordinator_offset)};
  if (cluster_.node(coordinator) == nullptr) co_return Bytes();  // no trace's id, or the node has left
  co_return co_await rpc_.call(coordinator, fetch_traces_method, std::move(id), deadline);
}

Task<Result<Bytes>> TraceStore::fetch_all(Instant deadline) {
  std::vector<NodeId> others;  // a copy, because members may change during a call
  for (const auto& [id, node] : cluster_.nodes())
    if (id != self_ && liveness_.up(id)) others.push_back(id);
  Bytes all = find({});
  for (const Result<Bytes>& more : co_await rpc_.call_all(others, fetch_traces_method, {}, deadline - clock_.now())) {
    if (!more) co_return more;
    all += *more;
  }
  co_return all;
}

}  // namespace asterism::tables
