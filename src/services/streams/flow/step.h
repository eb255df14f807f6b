// Computes one step of a flow from a snapshot of its map. Pure; any one thread may do it.
#pragma once

#include "services/streams/flow/limits.h"
#include "services/streams/flow/step_feeds.h"
#include "services/streams/flow/step_state.h"
#include "services/streams/flow/wave_pace.h"
#include "services/streams/source/record_page.h"

namespace asterism::streams {

/// What the leader knows of the flow's sources, and has read of them.
struct SourceNews {
  struct Topic {
    Bytes id;
    std::vector<std::optional<uint64_t>> ends;  // by partition, as they were at some time
    std::set<int32_t> idle{};                   // partitions that have had this end for their idle_timeout
  };
  /// For the views that stand at `from`, up to `until`.
  struct TopicPage {
    RelationId source = 0;
    std::shared_ptr<const RecordPage> page;
    uint64_t from = 0, until = 0;
  };
  /// For the same views, the pieces from the one that begins at `from` on, as far as they end by `until`.
  struct Summary {
    std::shared_ptr<const proto::Request::Summarize> request;
    std::shared_ptr<const proto::Summary> summary;
    uint64_t from = 0, until = 0;
  };
  struct FilePage {
    RelationId view = 0;
    size_t input = 0;
    uint64_t digest = 0;
    RecordPage page{};
    bool ends_file = false, is_last_file = false;
  };
  /// An entry of an outbox whose one record the sink's topic does not take.
  struct Refusal {
    uint64_t entry = 0;
    Row error;
  };

  std::map<RelationId, Topic> topics{};
  std::optional<TopicPage> behind{};  // for views that catch up
  std::vector<TopicPage> live{};
  /// A step in smaller waves leaves these out.
  std::vector<Summary> summaries_behind{}, live_summaries{};
  std::optional<FilePage> file{};
  std::vector<FeedWork> feeds{};
  /// Views that may have missed changes of a source, whose pass has not begun. Output that they hold stays held.
  std::set<StoreId> awaiting_pass{};
  /// Views that get the changes of all their sources without a log now. The now() of others with such stands still.
  std::set<StoreId> following{};
  /// Views that cannot go on, each with the reason.
  std::map<RelationId, std::string> failures{};
  std::map<StoreId, Refusal> refusals{};
};

/// A step either takes writes, or else reads sources, fills new views and deletes dropped ones.
struct StepOrder {
  std::shared_ptr<const Schema> schema;
  uint32_t flow = 0;
  uint64_t version = 0;  // of the snapshot
  AllProgress progress{};
  WallTime now{};
  bool trusts_now = true;  // else the now() of views stands still
  Defects defects{};
  std::vector<std::shared_ptr<const proto::Write>> writes{};
  SourceNews news{};
  Writers writers{};
  /// Then it only deletes: it fills no view, and refuses writes that add rows.
  bool lacks_disk = false;
  /// Rows in one wave: fewer after a wave has passed a limit.
  size_t wave_rows = wave_rows_max;
  size_t part_bytes = step_part_bytes;

  /// Behind so many bytes of changes, by StepState::bytes(), filling starts no further wave; and live records have as
  /// many again.
  size_t bytes_wanted() const { return part_bytes / 2; }
};

struct StepResult {
  /// The changes of the map, as pair lists. None if there was nothing to do.
  std::vector<Bytes> parts{};
  StepState::Published published{};
  /// The views whose state behind this step no reader may see.
  std::set<StoreId> unreadable{};
  /// Of the first writes, of which there is one at least: the others wait for a later step.
  std::vector<SqlStatus> outcomes{};
  size_t wave_rows = wave_rows_max;  // for the next step
  /// For each of SourceNews::feeds, where the next step goes on. None if it has taken all of the batch.
  std::vector<std::optional<FeedPlace>> feed_places{};
};

/// A write that passes a limit or is malformed is refused. A view fails if one record passes a limit in it, and at any
/// other error of its own; the other views and the writes go on. Errors: those that belong to no view and no write.
SqlResult<StepResult> compute_step(StepOrder order, const OrderedMap& snapshot);

}  // namespace asterism::streams
