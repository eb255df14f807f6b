// A node's side of the flows that it leads: their runners, and the answers to proto::Request.
#pragma once

#include "services/streams/leader/pieces.h"
#include "services/streams/leader/runner.h"

namespace asterism::streams {

/// Made before the metadata log is replayed. Used by one core.
class FlowLeaders {
 public:
  /// The flows must outlive it.
  FlowLeaders(Flows& flows, ComputeStatement compute);

  /// Steps need the neighbours, so none is taken before.
  void start();
  void stop();
  void report(MetricsPage& page) const;

 private:
  void wake(uint32_t flow);
  Task<void> follow_metadata();
  Task<Result<Bytes>> serve(RpcRequest call);
  Task<Result<proto::Reply>> answer(proto::Request& request, NodeId asker, Instant deadline);
  Task<Status> reach_latest(uint32_t flow, Instant deadline);
  Task<Status> reach_whole_step(uint32_t flow, Instant deadline);
  Task<Result<proto::Reply>> report_when_exact(uint32_t flow, const proto::Request::Open& wanted, Instant deadline);
  Task<Result<proto::Reply>> open(const proto::Request& request, Instant deadline);
  Task<Result<proto::Reply>> report(uint32_t flow, const proto::Request::Report& wanted, Instant deadline);
  Result<proto::StoreReport> report_store(uint32_t flow, StoreId store) const;
  Result<proto::Reply> report_stores(uint32_t flow, const google::protobuf::RepeatedField<uint64_t>& stores) const;

  Flows& flows_;
  Cursors cursors_{flows_};
  PieceScanner pieces_;
  bool is_running_ = false;
  uint64_t summarized_records_ = 0;
  std::map<uint32_t, FlowRunner> runners_;
  TaskGroup tasks_;
};

}  // namespace asterism::streams
