// The readers that have a query's part computed by the leader of a flow, or by the leaders of a topic's partitions.
#include "front/service/topic_places.h"
#include "services/streams/database/readers.h"
#include "services/streams/database/split_reader.h"
#include "services/streams/sql/explain.h"

namespace asterism::streams {

namespace {

/// Its splits are series of Request.Scan.
class ScanRequestReader : public SplitReader {
 public:
  ScanRequestReader(const ServiceContext& context, const Requester& requester, std::shared_ptr<const Entry> relation,
                    std::shared_ptr<const Plan> part)
      : SplitReader(context.executor, requester, std::move(part)),
        context_(context),
        requester_(requester),
        relation_(std::move(relation)),
        notes_(requester.notes.lock()) {
    common_.set_reader(context.random.next());
    common_.set_plan(encode_plan(*part_));
    if (relation_->reads_topic() || !relation_->relation->added_values.empty())
      common_.set_definition(relation_->definition.SerializeAsString());
  }

  ~ScanRequestReader() override {
    if (notes_ != nullptr) take_notes();
    if (!has_running_splits()) return;
    proto::Request request;
    request.set_cancel_scans(common_.reader());
    for (const auto& [node, share] : shares_)
      context_.member.rpc.send(node, flow_leader_rpc, request.SerializeAsString(), RpcPriority::request);
  }

 protected:
  /// What a node has done.
  struct Share {
    uint64_t splits = 0, rows_covered = 0, bytes_sent = 0, failures = 0;
  };

  size_t node_count() const override { return shares_.size(); }

  /// The request for a split's next piece.
  proto::Request::Scan completed(proto::Request::Scan split) const {
    split.MergeFrom(common_);
    return split;
  }

  /// Moves the split behind the piece that the node has sent.
  Piece advance(proto::Request::Scan& split, NodeId node, proto::ScanPiece piece) {
    Share& share = shares_[node];
    share.rows_covered += piece.rows_covered();
    share.bytes_sent += piece.rows().size();
    share.splits += piece.has_next() ? 0 : 1;
    *split.mutable_from() = piece.next();
    return {.rows = std::move(*piece.mutable_rows()), .is_last = !piece.has_next()};
  }

  const ServiceContext& context_;
  const Requester& requester_;
  const std::shared_ptr<const Entry> relation_;
  std::map<NodeId, Share> shares_;  // it has each node before that is asked

 private:
  void take_notes() const {
    const Relation& named = *relation_->relation;
    notes_->push_back(fmt::format("At the {} of {}:", relation_->reads_topic() ? "partitions" : "leader", named.name));
    for (const std::string& line : sql::explain(*part_, {{named.id, named.name}}, {})) notes_->push_back("  " + line);
    for (const auto& [node, share] : shares_)
      notes_->push_back(fmt::format("  {}: splits={} rows={} sent={} failures={}",
                                    context_.member.cluster.name_of(node), share.splits, share.rows_covered,
                                    share.bytes_sent, share.failures));
  }

  const std::shared_ptr<std::vector<std::string>> notes_;
  proto::Request::Scan common_;
};

/// Its one split ends with the snapshot's node.
class LeaderReader final : public ScanRequestReader {
 public:
  using ScanRequestReader::ScanRequestReader;

  void add_range(std::shared_ptr<FlowClient::Cursor> cursor, const proto::KeyRange& range) {
    cursor_ = std::move(cursor);
    shares_.try_emplace(cursor_->node());
    split_.mutable_from()->set_key(range.from());
    split_.set_end_key(range.to());
    add_split([this] { return read_piece(); });
  }

 private:
  Task<SqlResult<bool>> find_splits() override { co_return false; }

  Task<SqlResult<Piece>> read_piece() {
    CO_TRY(proto::ScanPiece piece, co_await cursor_->scan(completed(split_)));
    co_return advance(split_, cursor_->node(), std::move(piece));
  }

  std::shared_ptr<FlowClient::Cursor> cursor_;
  proto::Request::Scan split_;
};

/// Each partition is a split.
class PartitionsReader final : public ScanRequestReader {
 public:
  using ScanRequestReader::ScanRequestReader;

  Task<SqlResult<Page>> next() override {
    CO_TRY(Page page, co_await SplitReader::next());
    if (page.is_last) left_out_.tell(requester_, relation_->relation->name);
    co_return page;
  }

 private:
  const std::string& topic() const { return relation_->definition.source().topic(); }

  Task<SqlResult<bool>> find_splits() override {
    if (std::exchange(has_splits_, true)) co_return false;
    TopicAccess& topics = *context_.neighbours.topics;
    const std::string& user = relation_->relation->owner;
    CO_TRY(const auto described, co_await topics.describe(user, topic(), Permission::read));
    CO_TRY(const auto partitions, co_await topics.offsets(user, topic()));
    for (int32_t partition = 0; partition < std::ssize(partitions); ++partition) {
      const TopicAccess::Offsets& held = partitions[partition];
      if (held.start >= held.end) continue;
      proto::Request::Scan split;
      split.set_topic_id(described.id);
      split.set_partition(partition);
      split.mutable_from()->set_offset(held.start);
      split.set_end_offset(held.end);
      shares_.try_emplace(node_for(partition));
      add_split([this, split]() mutable { return read_piece(split); });
    }
    co_return true;
  }

  /// Any node can read any partition, so this one stands in for a leader that is down or has failed this query.
  NodeId node_for(int32_t partition) const {
    const auto* places = dynamic_cast<const TopicPlaces*>(context_.neighbours.topics);
    const NodeId leader = places != nullptr ? places->leader_of(topic(), partition) : NodeId();
    const bool has_failed = shares_.contains(leader) && shares_.at(leader).failures > 0;
    return leader && !has_failed && context_.member.liveness.up(leader) ? leader : context_.self;
  }

  Task<SqlResult<Piece>> read_piece(proto::Request::Scan& split) {
    proto::Request request;
    *request.mutable_scan() = completed(split);
    const Instant deadline = context_.executor.now() + scan_answer_limit;
    while (true) {
      const NodeId node = node_for(split.partition());
      Share& share = shares_[node];
      const Result<Bytes> answer =
          co_await context_.member.rpc.call(node, flow_leader_rpc, request.SerializeAsString(), deadline);
      if (!answer && node != context_.self) {
        ++share.failures;
        continue;
      }
      CO_TRY_STATUS(answer);
      CO_TRY(proto::Reply reply, read_reply(*answer));
      left_out_.bad_records += reply.piece().bad_records();
      left_out_.late_rows += reply.piece().late_rows();
      co_return advance(split, node, std::move(*reply.mutable_piece()));
    }
  }

  bool has_splits_ = false;
  LeftOutRecords left_out_;
};

}  // namespace

std::unique_ptr<RowReader> leader_reader(const ServiceContext& context, const Requester& requester,
                                         std::shared_ptr<const Entry> relation,
                                         std::shared_ptr<FlowClient::Cursor> cursor, const proto::KeyRange& range,
                                         std::shared_ptr<const Plan> part) {
  auto reader = std::make_unique<LeaderReader>(context, requester, std::move(relation), std::move(part));
  reader->add_range(std::move(cursor), range);
  return reader;
}

std::unique_ptr<RowReader> partitions_reader(const ServiceContext& context, const Requester& requester,
                                             std::shared_ptr<const Entry> table, std::shared_ptr<const Plan> part) {
  return std::make_unique<PartitionsReader>(context, requester, std::move(table), std::move(part));
}

}  // namespace asterism::streams
