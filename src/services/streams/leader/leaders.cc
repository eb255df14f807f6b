#include "services/streams/leader/leaders.h"

#include "engine/runtime/compute.h"
#include "engine/runtime/timeout.h"
#include "services/streams/defects.h"
#include "services/streams/flow/layout.h"
#include "services/streams/flow/limits.h"
#include "services/streams/flow/step_revisions.h"
#include "services/streams/leader/summarize.h"

namespace asterism::streams {

namespace {

proto::Reply refusal_for(const SqlError& error) {
  proto::Reply reply;
  reply.mutable_refusal()->set_state(error.state);
  reply.mutable_refusal()->set_message(error.message);
  return reply;
}

Task<Result<proto::Request>> decode_off_core(Compute& compute, Bytes payload) {
  return run_computation(compute, 1ms, [owned = std::move(payload)]() mutable -> Result<proto::Request> {
    proto::Request request;
    TRY_STATUS(parse_into(std::exchange(owned, {}), request));
    return request;
  });
}

Instant start_limit_of(const proto::Request& request, Instant now) {
  constexpr uint64_t start_within_us_max = 3'600'000'000;  // no node waits so long for the answer
  if (!request.has_start_within_us() || request.start_within_us() > start_within_us_max) return Instant::never();
  return now + static_cast<int64_t>(request.start_within_us()) * 1us;
}

/// The spans of the range's store, from the reply's reports. Null if it has none.
const proto::RowSpans* row_spans_of(const proto::KeyRange& range, const proto::Request::Open& wanted,
                                    const proto::Reply& reply) {
  const std::optional<StoreId> store = layout::store_of_data(range.from());
  for (int i = 0; i < wanted.stores_size(); ++i) {
    const proto::Progress& progress = reply.stores(i).progress();
    if (wanted.stores(i) == store && progress.has_row_spans()) return &progress.row_spans();
  }
  return nullptr;
}

std::unexpected<Error> led_elsewhere() { return fail(ErrorCode::not_leader, "the flow is led elsewhere"); }

}  // namespace

FlowLeaders::FlowLeaders(Flows& flows, ComputeStatement compute)
    : flows_(flows), pieces_(flows.context, cursors_, std::move(compute)), tasks_(flows.context.executor) {
  flows.context.member.rpc.handle(flow_leader_rpc, [this](RpcRequest call) { return serve(std::move(call)); });
}

void FlowLeaders::start() {
  is_running_ = true;
  flows_.on_change = [this](uint32_t flow) { wake(flow); };
  tasks_.spawn(follow_metadata());
}

void FlowLeaders::stop() {
  is_running_ = false;
  flows_.on_change = [](uint32_t) {};
  tasks_.cancel();
  runners_.clear();
  cursors_.stop();
}

void FlowLeaders::wake(uint32_t flow) { runners_.try_emplace(flow, flows_, cursors_, flow).first->second.wake(); }

Task<void> FlowLeaders::follow_metadata() {
  while (true) {
    for (const uint32_t flow : flows_.groups.existing()) wake(flow);
    co_await flows_.context.member.news.wait();
  }
}

void FlowLeaders::report(MetricsPage& page) const {
  uint64_t steps = 0;
  for (const auto& [flow, runner] : runners_) steps += runner.steps();
  page.counter("asterism_stream_steps_total", "Steps of flows that this node has computed.", steps);
  page.counter("asterism_stream_spread_records_total", "Records of topics that this node has computed for views.",
               summarized_records_);
  page.gauge("asterism_stream_cursors", "Snapshots and feeds that queries read from this node.",
             static_cast<double>(cursors_.size()));
}

Task<Result<Bytes>> FlowLeaders::serve(RpcRequest call) {
  proto::Request request;
  if (call.payload.size() > write_on_core_bytes_max) {
    CO_TRY(request, co_await decode_off_core(flows_.context.compute, std::move(call.payload)));
  } else {
    CO_TRY_STATUS(parse_into(std::exchange(call.payload, {}), request));
  }
  if (request.flow() >= flow_count) co_return fail(ErrorCode::invalid_argument, "there is no flow {}", request.flow());
  if (!is_running_) co_return fail(ErrorCode::unavailable, "the flow's leader does not serve streams");
  CO_TRY(const proto::Reply reply, co_await answer(request, call.from, call.deadline));
  co_return reply.SerializeAsString();
}

Task<Result<proto::Reply>> FlowLeaders::answer(proto::Request& request, NodeId asker, Instant deadline) {
  const uint32_t flow = request.flow();
  CO_TRY_STATUS(co_await flows_.catalog.reach(request.catalog_version()));
  proto::Reply reply;
  switch (request.kind_case()) {
    case proto::Request::kOpen:
      co_return co_await open(request, deadline);
    case proto::Request::kRead: {
      SqlResult<proto::Reply::Page> page = co_await cursors_.read(request.read().cursor(), request.read().range());
      if (!page) co_return refusal_for(page.error());
      *reply.add_pages() = std::move(*page);
      co_return reply;
    }
    case proto::Request::kFollow: {
      SqlResult<proto::Reply> changes = co_await cursors_.follow(request.follow());
      co_return changes ? std::move(*changes) : refusal_for(changes.error());
    }
    case proto::Request::kClose:
      cursors_.close(request.close());
      co_return reply;
    case proto::Request::kWrite: {
      if (!is_running_ || !flows_.groups.is_leader(flow)) co_return led_elsewhere();
      wake(flow);
      auto write = std::make_shared<const proto::Write>(std::move(*request.mutable_write()));
      const Instant start_by = start_limit_of(request, flows_.context.executor.now());
      CO_TRY(const SqlStatus outcome, co_await runners_.at(flow).write(std::move(write), start_by));
      co_return outcome ? reply : refusal_for(outcome.error());
    }
    case proto::Request::kReport:
      co_return co_await report(flow, request.report(), deadline);
    case proto::Request::kSummarize: {
      CO_TRY(*reply.mutable_summary(),
             co_await summarize_partition(flows_, request.catalog_version(), std::move(*request.mutable_summarize())));
      for (const proto::Summary::Piece& piece : reply.summary().pieces()) summarized_records_ += piece.records();
      co_return reply;
    }
    case proto::Request::kScan: {
      CO_TRY(SqlResult<proto::ScanPiece> piece,
             co_await pieces_.scan(std::move(*request.mutable_scan()), asker, deadline));
      if (!piece) co_return refusal_for(piece.error());
      *reply.mutable_piece() = std::move(*piece);
      co_return reply;
    }
    case proto::Request::kCancelScans:
      pieces_.cancel(request.cancel_scans());
      co_return reply;
    case proto::Request::KIND_NOT_SET:
      break;
  }
  co_return fail(ErrorCode::unsupported, "a request of an unknown kind");
}

/// Afterwards the replica has every step that was committed before the call, and no part of another; and the catalog is
/// not older than the replica.
Task<Status> FlowLeaders::reach_latest(uint32_t flow, Instant deadline) {
  if (!flows_.groups.is_leader(flow)) co_return led_elsewhere();
  CO_TRY_STATUS(
      co_await with_deadline(deadline, flows_.context.member.local_groups.read_barrier(flows_.groups.id(flow))));
  co_return co_await reach_whole_step(flow, deadline);
}

Task<Status> FlowLeaders::reach_whole_step(uint32_t flow, Instant deadline) {
  while (true) {
    const FlowMachine* replica = flows_.replica(flow);
    if (replica == nullptr || !flows_.groups.is_leader(flow)) co_return led_elsewhere();
    if (flows_.catalog.schema()->version < replica->head().catalog_version()) {
      CO_TRY_STATUS(co_await flows_.catalog.reach(replica->head().catalog_version()));
    } else if (replica->head().is_applying() && !flows_.context.defects.has(defect::read_half_step)) {
      (void)co_await with_timeout(1s, woken(flows_.changes[flow]));
    } else {
      co_return Status();
    }
    if (flows_.context.executor.now() >= deadline)
      co_return fail(ErrorCode::timeout, "the flow is applying a large step");
  }
}

/// Waits a moment for the views to be exact. Only this node sees each step, and the next one may tear them again.
Task<Result<proto::Reply>> FlowLeaders::report_when_exact(uint32_t flow, const proto::Request::Open& wanted,
                                                          Instant deadline) {
  constexpr Duration exactness_patience = 1s;
  const Instant until = std::min(deadline, flows_.context.executor.now() + exactness_patience);
  const auto will_be_exact = [](const proto::StoreReport& report) {
    const proto::Progress& progress = report.progress();
    const bool goes_on = progress.failure().empty() && progress.source_fault().empty() && report.standstill().empty();
    return progress.is_filled() && (progress.is_torn() || (progress.is_inexact() && goes_on));
  };
  const bool is_backup = wanted.takes_filling() && !wanted.is_held();
  CO_TRY_STATUS(co_await reach_latest(flow, deadline));
  while (true) {
    CO_TRY(proto::Reply reply, report_stores(flow, wanted.stores()));
    if (is_backup || std::ranges::none_of(reply.stores(), will_be_exact) || flows_.context.executor.now() >= until)
      co_return reply;
    (void)co_await with_deadline(until, woken(flows_.changes[flow]));
    CO_TRY_STATUS(co_await reach_whole_step(flow, deadline));
  }
}

Task<Result<proto::Reply>> FlowLeaders::open(const proto::Request& request, Instant deadline) {
  const uint32_t flow = request.flow();
  const proto::Request::Open& wanted = request.open();
  CO_TRY(proto::Reply reply, co_await report_when_exact(flow, wanted, deadline));
  if (reply.has_refusal()) co_return reply;
  for (int i = 0; i < wanted.stores_size() && !wanted.takes_filling(); ++i) {
    const bool is_table = flows_.catalog.schema()->by_store.at(wanted.stores(i))->is_table();
    const proto::Progress& progress = reply.stores(i).progress();
    if (!is_table && (!progress.is_filled() || progress.is_torn())) co_return reply;
  }
  const std::shared_ptr<FlowSnapshot> snapshot = flows_.snapshot(flow);
  ASSERT(snapshot->version == reply.version());
  // A feed must see the steps that are committed while the pages are read.
  Result<uint64_t> cursor = wanted.follows() ? cursors_.open(flow, snapshot, wanted.stores(0)) : 0;
  if (!cursor) co_return refusal_for(cursor.error());
  bool has_more = false;
  size_t bytes = 0;
  for (const proto::KeyRange& range : wanted.ranges()) {
    proto::Reply::Page& page = *reply.add_pages();
    page.set_next(range.from());
    if (bytes < 4 * page_bytes) {
      CO_TRY(page, co_await read_page(flows_, snapshot, range, row_spans_of(range, wanted, reply)));
    }
    bytes += page.pairs().size();
    has_more |= !page.next().empty();
  }
  if ((has_more || wanted.is_held()) && !wanted.follows()) cursor = cursors_.open(flow, snapshot, std::nullopt);
  if (!cursor) co_return refusal_for(cursor.error());
  reply.set_cursor(*cursor);
  co_return reply;
}

Task<Result<proto::Reply>> FlowLeaders::report(uint32_t flow, const proto::Request::Report& wanted, Instant deadline) {
  for (const proto::Request::Report::Pass& pass : wanted.passes())
    if (runners_.contains(flow)) runners_.at(flow).want_pass(pass);
  if (wanted.has_after_change() && flows_.changes_seen[flow] == wanted.after_change())
    (void)co_await with_timeout(1s, woken(flows_.changes[flow]));
  CO_TRY_STATUS(co_await reach_latest(flow, deadline));
  CO_TRY(proto::Reply reply, report_stores(flow, wanted.stores()));
  for (int i = 0; i < reply.stores_size() && wanted.measures(); ++i) {
    const Bytes data = layout::data(wanted.stores(i));
    reply.mutable_stores(i)->set_disk_bytes(flows_.disk_bytes(flow, data, after_prefix(data)));
    const Entry& entry = *flows_.catalog.schema()->by_store.at(wanted.stores(i));
    if (!entry.is_table() && runners_.contains(flow))
      reply.mutable_stores(i)->set_warning(runners_.at(flow).warning(entry));
  }
  co_return reply;
}

Result<proto::StoreReport> FlowLeaders::report_store(uint32_t flow, StoreId store) const {
  const OrderedMap& state = flows_.replica(flow)->state();
  const Entry& entry = *flows_.catalog.schema()->by_store.at(store);
  proto::StoreReport report;
  TRY(const bool is_started, group_set::read_record(state, layout::progress(store), *report.mutable_progress()));
  if (!is_started) report.clear_progress();
  if (is_started) fit_to_revision(entry, *report.mutable_progress());
  if (entry.definition.has_sink())
    TRY_STATUS(group_set::read_record(state, layout::sink(store), *report.mutable_sink()));
  if (entry.is_table() || !runners_.contains(flow)) return report;
  report.set_problem(runners_.at(flow).problem(entry));
  report.set_standstill(runners_.at(flow).standstill(entry));
  return report;
}

Result<proto::Reply> FlowLeaders::report_stores(uint32_t flow,
                                                const google::protobuf::RepeatedField<uint64_t>& stores) const {
  proto::Reply reply;
  reply.set_version(flows_.replica(flow)->head().version());
  reply.set_change(flows_.changes_seen[flow]);
  for (const StoreId store : stores) {
    if (!flows_.catalog.schema()->by_store.contains(store))
      return refusal_for(SqlError(sqlstate::undefined_table, "a relation was dropped meanwhile"));
    TRY(*reply.add_stores(), report_store(flow, store));
  }
  return reply;
}

}  // namespace asterism::streams
