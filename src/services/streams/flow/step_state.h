// The tables and views of a flow while one step changes them. Pure.
#pragma once

#include <boost/unordered/unordered_flat_map.hpp>

#include "engine/base/defects.h"
#include "engine/base/hash.h"
#include "engine/base/time.h"
#include "services/streams/dataflow/dataflow.h"
#include "services/streams/dataflow/lookups.h"
#include "services/streams/flow/outbox.h"
#include "services/streams/flow/progress.h"

namespace asterism::streams {

struct WeightHash {
  size_t operator()(const Bytes& row) const { return xxh3(row); }
};

/// A step passes any number of waves through the views. Readers see only the state after the last one. After an error
/// the whole step must be dropped.
class StepState {
 public:
  using Weights = boost::unordered_flat_map<Bytes, int64_t, WeightHash>;
  struct Stored {
    const Entry* entry = nullptr;
    proto::Progress progress{};
    bool is_started = false;  // a view has had its first wave
    /// finish() sets these, from the view itself and from those that it reads.
    bool is_partial = false;   // it is being filled or compared with a source, or is not exact
    bool awaits_pass = false;  // see SourceNews::awaiting_pass
    /// The changes of weights by append_row(), which finish() stores.
    Weights rows{}, errors{}, late{};
    bool reads_changes = false;  // a table of changes, directly or not
    /// It also only appends. Its sink gets its rows in the order of `appended`.
    bool keeps_order = false;
    std::vector<std::pair<Bytes, int64_t>> appended{};
    std::optional<int64_t> now{};  // see StepTime
    LookupInputs lookups{};

    const Plan& plan() const { return *entry->relation->plan; }
    StoreId store() const { return entry->definition.store(); }
    bool has_failed() const { return !progress.failure().empty(); }
    /// See step_revisions.h.
    bool takes_rows() const { return !has_failed() && !progress.has_clearing_from(); }
    proto::InputProgress& input(size_t number) { return *progress.mutable_inputs(static_cast<int>(number)); }
  };
  struct Wave {
    /// For one input of one view, by the view's id and the input's number.
    std::map<std::pair<RelationId, size_t>, std::span<const Change>> fed{};
    /// Likewise: what its SpreadPart has yielded on another node.
    std::map<std::pair<RelationId, size_t>, std::vector<SpreadChanges>> spread{};
    /// Of tables and views, for all that read them.
    std::map<RelationId, Changes> changed{};
    /// StepTime::rows_max. Only a wave that has it closes windows.
    size_t timed_rows_max = 0;
    /// The view for whose lookups the fed events have waited.
    RelationId has_waited_for = 0;
  };
  /// The changes of a relation in one step, as row lists of a page's size.
  using Published = std::map<StoreId, std::vector<Bytes>>;
  /// As in StepOrder.
  struct Finishing {
    WallTime now;
    bool releases_output = false;  // a step of writes does not
    std::set<StoreId> awaiting_pass{};
  };

  /// The arguments must outlive it. `stored` is what the snapshot has.
  StepState(const Schema& schema, uint32_t flow, const OrderedMap& snapshot, const AllProgress& stored,
            const StepLimits& limits, const Defects& defects);

  /// It also starts the views that are new. After an error culprit() is set.
  SqlStatus pass(Wave wave);
  /// Changes the view's rows without its plan, and passes that on.
  SqlStatus change_rows(Stored& view, Changes changes);
  /// For records that yield no row.
  void add_errors(Stored& view, const Changes& errors);
  /// The row has late_columns(). It may be given several times.
  void add_late(Stored& view, const Row& row);
  /// The caller stores the table's rows itself.
  void note_table_change(const Entry& table, int64_t rows, BytesView row_list);
  /// Also the views that read it take no more steps.
  void fail_view(Stored& view, std::string reason);
  /// Stores rows, outboxes and progress. Errors: as pass().
  SqlResult<Published> finish(const Finishing& finishing);

  /// An estimate of the memory of the changes so far.
  size_t bytes() const { return overlay.bytes() + pending_bytes_; }
  /// The view that was worked on when an error came; else 0.
  RelationId culprit() const { return culprit_; }
  /// Makes it the culprit until the next pass().
  void blame(const Stored& view) { culprit_ = view.entry->relation->id; }

  const Schema& schema;
  Overlay overlay;
  std::map<RelationId, Stored> views;

 private:
  SqlStatus pass_through(Stored& view, Wave& wave);
  Changes scanned_part(const Relation& relation, const Changes& changes, BytesView scanned_to) const;
  SqlStatus add_weights(Weights& weights, const Changes& changes);
  SqlStatus store_weights(const Bytes& prefix, const SortedWeights& weights);
  SqlStatus store_single(Stored& view, const SortedWeights& rows);
  SqlStatus store_appended(Stored& view, const SortedWeights& rows);
  void note_partial(Stored& view, const Finishing& finishing) const;
  Status write_output(Stored& view, const SortedWeights& changes, const Finishing& finishing);
  SqlStatus finish_view(Stored& view, const Finishing& finishing);
  Status store_progress(StoreId store, const proto::Progress& progress);
  void publish(StoreId store, const SortedWeights& rows);

  const AllProgress& stored_;
  const StepLimits& limits_;  // of one wave in one view
  const Defects& defects_;
  AllProgress tables_;
  Published published_;
  size_t pending_bytes_ = 0;
  RelationId culprit_ = 0;
};

}  // namespace asterism::streams
