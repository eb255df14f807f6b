#include "services/streams/database/flow_client.h"

#include "engine/base/retry.h"
#include "engine/runtime/compute.h"
#include "services/streams/flow/limits.h"

namespace asterism::streams {

namespace {

constexpr Duration leader_poll = 10ms, answer_limit = 10s;
/// A write waits for the steps before it, and can be large.
constexpr Duration write_answer_limit = 120s;

Task<Result<Bytes>> encode_off_core(Compute& compute, proto::Request request) {
  return run_computation(compute, 1ms, [owned = std::move(request)]() mutable -> Result<Bytes> {
    return std::exchange(owned, {}).SerializeAsString();
  });
}

/// To be appended to an encoded request: Protocol Buffers merges concatenated messages.
Buffer start_limit_field(Duration limit) {
  proto::Request request;
  request.set_start_within_us(static_cast<uint64_t>(limit / 1us));
  return Buffer(request.SerializeAsString());
}

}  // namespace

SqlResult<proto::Reply> read_reply(BytesView answer) {
  proto::Reply reply;
  TRY_STATUS(parse_into(answer, reply));
  if (reply.has_refusal()) return std::unexpected(SqlError(reply.refusal().state(), reply.refusal().message()));
  return reply;
}

FlowClient::Cursor::~Cursor() {
  proto::Request request;
  request.set_flow(flow_);
  request.set_close(id_);
  client_.flows_.context.member.rpc.send(node_, flow_leader_rpc, request.SerializeAsString(), RpcPriority::request);
}

Task<SqlResult<proto::Reply>> FlowClient::Cursor::call(proto::Request request, Duration limit) {
  const ServiceContext& context = client_.flows_.context;
  request.set_flow(flow_);
  const Result<Bytes> answer = co_await context.member.rpc.call(node_, flow_leader_rpc, request.SerializeAsString(),
                                                                context.executor.now() + limit);
  if (!answer)
    co_return sql_error(sqlstate::serialization_failure,
                        "the node with the query's snapshot does not answer ({}); run the query again",
                        answer.error().message);
  co_return read_reply(*answer);
}

Task<SqlResult<proto::Reply::Page>> FlowClient::Cursor::read(proto::KeyRange range) {
  proto::Request request;
  request.mutable_read()->set_cursor(id_);
  *request.mutable_read()->mutable_range() = std::move(range);
  CO_TRY(proto::Reply reply, co_await call(std::move(request), answer_limit));
  if (reply.pages_size() != 1) co_return sql_error(sqlstate::data_corrupted, "a node has answered without a page");
  co_return std::move(*reply.mutable_pages(0));
}

Task<SqlResult<proto::ScanPiece>> FlowClient::Cursor::scan(proto::Request::Scan scan) {
  proto::Request request;
  scan.set_cursor(id_);
  *request.mutable_scan() = std::move(scan);
  CO_TRY(proto::Reply reply, co_await call(std::move(request), scan_answer_limit));
  co_return std::move(*reply.mutable_piece());
}

Task<SqlResult<proto::Reply>> FlowClient::Cursor::follow() {
  proto::Request request;
  request.set_follow(id_);
  return call(std::move(request), answer_limit);
}

Task<SqlResult<FlowClient::Answer>> FlowClient::call_leader(uint32_t flow, proto::Request request, Duration limit,
                                                            Instant start_by) {
  const ServiceContext& context = flows_.context;
  const bool writes = request.has_write();
  request.set_flow(flow);
  request.set_catalog_version(flows_.catalog.schema()->version);
  Bytes encoded;
  if (writes && request.ByteSizeLong() > write_on_core_bytes_max) {
    CO_TRY(encoded, co_await encode_off_core(context.compute, std::move(request)));
  } else {
    encoded = std::exchange(request, {}).SerializeAsString();
  }
  const Buffers payload{Buffer(std::move(encoded))};
  const Instant until = context.executor.now() + limit;
  // A node that is behind does not know a new flow yet.
  while (!flows_.groups.id(flow) && context.executor.now() < until) co_await sleep_for(leader_poll);
  if (!flows_.groups.id(flow)) co_return sql_error(sqlstate::cannot_connect_now, "flow {} is not known here", flow);
  NodeId asked;
  bool may_have_arrived = false, is_late = false;
  // A request waits long for its answer, so it goes to no replica but the leader, whichever the client would try.
  const auto attempt = [&](NodeId) -> Task<Result<Bytes>> {
    Buffers sent = payload;
    // Once a leader may have taken the write, only its outcome can answer the client.
    if (start_by != Instant::never() && !may_have_arrived) {
      is_late = context.executor.now() >= start_by;
      if (is_late) co_return Bytes();  // an error would be retried
      sent.push_back(start_limit_field(start_by - context.executor.now()));
    }
    asked = flows_.leader(flow);
    if (!asked) co_return fail(ErrorCode::unavailable, "no majority of its replicas is up");
    const Instant deadline = context.executor.now() + (writes ? write_answer_limit : std::min(limit, answer_limit));
    Result<Bytes> answer = co_await context.member.rpc.call_shared(asked, flow_leader_rpc, std::move(sent), deadline,
                                                                   RpcPriority::request);
    may_have_arrived |= !answer && may_have_happened(answer.error());
    co_return answer;
  };
  const Result<Bytes> answer =
      co_await context.member.group_client().call_leader(flows_.groups.id(flow), attempt, until);
  if (is_late) co_return std::unexpected(write_timed_out());
  if (!answer && writes && may_have_arrived)
    co_return sql_error(sqlstate::statement_completion_unknown, "the write may or may not take effect: {}",
                        answer.error().message);
  if (!answer) co_return sql_error(sqlstate::cannot_connect_now, "flow {}: {}", flow, answer.error().message);
  CO_TRY(proto::Reply reply, read_reply(*answer));
  co_return Answer{.node = asked, .reply = std::move(reply)};
}

Task<SqlResult<FlowClient::Opened>> FlowClient::open(uint32_t flow, proto::Request::Open open) {
  proto::Request request;
  *request.mutable_open() = std::move(open);
  CO_TRY(Answer answer, co_await call_leader(flow, std::move(request), patience));
  Opened opened{.reply = std::move(answer.reply), .cursor = nullptr};
  if (opened.reply.cursor() != 0)
    opened.cursor = std::make_shared<Cursor>(*this, answer.node, flow, opened.reply.cursor());
  co_return opened;
}

Task<SqlResult<proto::Reply>> FlowClient::report(uint32_t flow, proto::Request::Report report, Duration limit) {
  proto::Request request;
  *request.mutable_report() = std::move(report);
  CO_TRY(Answer answer, co_await call_leader(flow, std::move(request), limit));
  co_return std::move(answer.reply);
}

Task<SqlStatus> FlowClient::write(uint32_t flow, proto::Write write, Instant start_by) {
  struct Pending {
    ~Pending() { all.erase(sequence); }
    std::set<uint64_t>& all;
    uint64_t sequence;
  } const pending{.all = pending_writes_, .sequence = next_write_++};
  pending_writes_.insert(pending.sequence);
  write.set_process(process_);
  write.set_sequence(pending.sequence);
  write.set_first_pending(*pending_writes_.begin());
  proto::Request request;
  *request.mutable_write() = std::move(write);
  CO_TRY_STATUS(co_await call_leader(flow, std::move(request), patience, start_by));
  co_return SqlStatus();
}

Task<SqlResult<Bytes>> RangeReader::next() {
  ASSERT(!has_ended());
  proto::Reply::Page page;
  if (first_) {
    page = *std::exchange(first_, std::nullopt);
  } else {
    proto::KeyRange range;
    range.set_from(next_);
    range.set_to(to_);
    CO_TRY(page, co_await cursor_->read(std::move(range)));
  }
  next_ = page.next();
  if (next_.empty()) cursor_.reset();
  co_return std::move(*page.mutable_pairs());
}

}  // namespace asterism::streams
