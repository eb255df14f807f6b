// Makes the topics that views write agree with those views in a backup. See docs/internals/backups.md.
#pragma once

#include "front/service/service_backup.h"
#include "services/streams/database/flow_client.h"

namespace asterism::streams {

/// The flows that have stores. One that reads a topic comes before those that write it, unless they form a circle.
std::vector<uint32_t> readers_first(const Schema& schema);

/// For the views of one flow that write topics.
class SinkCuts {
 public:
  /// The arguments must outlive it.
  SinkCuts(Flows& flows, FlowClient& client, const Schema& schema, uint32_t flow);

  /// Before the snapshot: gives each sink a producer, and appends the ranges that finish() reads.
  Task<SqlStatus> prepare(proto::Request::Open& open);
  /// Tells where each topic is cut. Gives a pair list that must be applied behind the snapshot's pairs.
  Task<SqlResult<Bytes>> finish(FlowClient::Opened& opened, BackupWriter& out);

 private:
  Task<SqlResult<proto::StoreReport>> report_of(const Entry& view);
  Task<SqlResult<bool>> await_sent(const Entry& view, const proto::SinkState& saved, Instant deadline);

  Flows& flows_;
  FlowClient& client_;
  const uint32_t flow_;
  std::vector<const Entry*> views_;
  int first_range_ = 0;
};

}  // namespace asterism::streams
