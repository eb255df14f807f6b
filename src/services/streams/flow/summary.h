// Summaries of a partition's records, which its node computes for the views of a flow (docs/internals/streams.md).
// Pure.
#pragma once

#include "services/streams/dataflow/spread_part.h"
#include "services/streams/flow/step.h"
#include "services/streams/flow/watermarks.h"

namespace asterism::streams {

/// The unread records of a partition, for the views that are at the same offset.
struct Backlog {
  PartitionPlace place;
  Bytes topic_id;
  uint64_t until = 0;
};

/// Returns the request for the backlog's summary. None if no view is at its offset, or one there takes no summaries.
std::optional<proto::Request::Summarize> request_for(const Schema& schema, const std::vector<ViewProgress>& views,
                                                     const Backlog& backlog);

/// Whether the input may take pieces of summaries now. It may not while other partitions decide which rows are late.
bool takes_summaries(const Entry& source, const proto::InputProgress& input, int32_t partition);

/// Returns the index of the view's input among the request's readers, and so among the shares of each piece.
std::optional<int> share_of(const proto::Request::Summarize& request, RelationId view, size_t input);

/// Used by one thread at a time.
class SummaryWriter {
 public:
  /// A piece ends after the wave of records that brings it to this many rows. Tests set a lower value.
  size_t piece_rows = wave_rows_max;

  /// Errors: not_found, if the schema lacks what the request names.
  static Result<SummaryWriter> create(std::shared_ptr<const Schema> schema, proto::Request::Summarize request,
                                      const Defects& defects);

  const Entry& source() const { return *schema_->find(request_.source()); }
  /// The offset of the next record.
  uint64_t next() const { return piece_.next(); }
  /// Whether further pages are wanted.
  bool has_room() const;
  /// The page must begin at or before next(). Errors: those of run_step(); the writer is then unusable.
  SqlStatus add(const RecordPage& page);
  proto::Summary finish();

 private:
  /// One input's share of the piece that is being built.
  struct Share {
    const Plan* plan = nullptr;
    size_t input = 0;
    SpreadPart part{};
    proto::InputProgress progress{};  // covers only this partition
    std::vector<Changes> exits{};     // indexed like SpreadPart::exits
    Changes errors{}, late{};
    uint64_t dropped_rows = 0;
  };

  SummaryWriter(std::shared_ptr<const Schema> schema, proto::Request::Summarize request, const Defects& defects);
  SqlStatus add_rows(Share& share, const Changes& rows);
  bool is_piece_full() const;
  void end_piece();

  std::shared_ptr<const Schema> schema_;
  proto::Request::Summarize request_;
  Defects defects_;
  std::vector<bool> needed_;
  std::vector<Share> shares_;
  proto::Summary::Piece piece_;
  proto::Summary summary_;
  size_t bytes_ = 0;  // the size of summary_
};

/// Passes the piece through the views, and advances their offsets. `readers` maps each pair of view and input to the
/// index of its share. Errors: those of StepState::pass().
SqlStatus take_piece(const proto::Summary::Piece& piece, int32_t partition,
                     const std::map<std::pair<RelationId, size_t>, int>& readers, StepState& state);

}  // namespace asterism::streams
