// Asks the leaders of flows, from any node.
#pragma once

#include "services/streams/flow/flows.h"
#include "services/streams/types/error.h"

namespace asterism::streams {

/// For the answer to a Request.Scan. A node that goes down fails its calls sooner.
inline constexpr Duration scan_answer_limit = 10min;

/// Errors: the reply's refusal, data_corrupted.
SqlResult<proto::Reply> read_reply(BytesView answer);

/// Used by one core.
class FlowClient {
 public:
  /// For so long a request is sent again while its flow has no leader.
  static constexpr Duration patience = 15s;

  /// A snapshot at a leader. It is closed there when this is destroyed.
  class Cursor {
   public:
    Cursor(FlowClient& client, NodeId node, uint32_t flow, uint64_t id)
        : client_(client), node_(node), flow_(flow), id_(id) {}
    Cursor(const Cursor&) = delete;
    ~Cursor();
    /// Errors: serialization_failure, if the snapshot is gone.
    Task<SqlResult<proto::Reply::Page>> read(proto::KeyRange range);
    Task<SqlResult<proto::Reply>> follow();
    /// Gives the request this cursor. Errors: as read(), and those of the request's plan.
    Task<SqlResult<proto::ScanPiece>> scan(proto::Request::Scan scan);
    NodeId node() const { return node_; }

   private:
    Task<SqlResult<proto::Reply>> call(proto::Request request, Duration limit);

    FlowClient& client_;
    const NodeId node_;
    const uint32_t flow_;
    const uint64_t id_;
  };
  struct Opened {
    proto::Reply reply;
    std::shared_ptr<Cursor> cursor;  // null if the reply has none
  };

  /// The flows must outlive it, and it must outlive its cursors.
  explicit FlowClient(Flows& flows) : flows_(flows), process_(flows.context.random.next()) {}

  // Errors of all: cannot_connect_now without a leader; the leader's refusal.

  Task<SqlResult<Opened>> open(uint32_t flow, proto::Request::Open open);
  Task<SqlResult<proto::Reply>> report(uint32_t flow, proto::Request::Report report, Duration limit = patience);
  /// It takes effect once, however often it is sent. Errors also: statement_completion_unknown; query_canceled, if it
  /// is certain that no step has taken it at `start_by`.
  Task<SqlStatus> write(uint32_t flow, proto::Write write, Instant start_by = Instant::never());

 private:
  struct Answer {
    NodeId node;
    proto::Reply reply;
  };
  Task<SqlResult<Answer>> call_leader(uint32_t flow, proto::Request request, Duration limit,
                                      Instant start_by = Instant::never());

  Flows& flows_;
  const uint64_t process_;
  uint64_t next_write_ = 0;
  std::set<uint64_t> pending_writes_;
};

/// The pairs of a key range of a snapshot, page by page.
class RangeReader {
 public:
  /// `first` is the range's page in the reply that has opened the snapshot.
  RangeReader(std::shared_ptr<FlowClient::Cursor> cursor, proto::Reply::Page first, Bytes to)
      : cursor_(std::move(cursor)), first_(std::move(first)), to_(std::move(to)) {}

  bool has_ended() const { return !first_ && next_.empty(); }
  /// A pair list. Not after the end.
  Task<SqlResult<Bytes>> next();

 private:
  std::shared_ptr<FlowClient::Cursor> cursor_;
  std::optional<proto::Reply::Page> first_;
  const Bytes to_;
  Bytes next_;
};

}  // namespace asterism::streams
