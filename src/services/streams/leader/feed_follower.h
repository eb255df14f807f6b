// Follows one source of another service for the views of a flow (docs/internals/feeds.md).
#pragma once

#include "engine/base/retry.h"
#include "services/streams/flow/flows.h"
#include "services/streams/flow/step_feeds.h"

namespace asterism::streams {

/// It reads one batch, waits until steps have taken it, and only then reads the next. It begins with a pass.
class FeedFollower {
 public:
  struct Reader {
    FeedReader of;
    std::shared_ptr<const Entry> view, source;
    proto::InputProgress progress{};  // as of the latest step
    /// In its index of expiries: the rows before it were read after they had expired.
    Bytes expired_to{};
    /// As of the source's latest opening: origins_in() and changed_types().
    std::optional<Origins> origins{};
    std::string warning{};
  };

  /// All readers have the same source and owner. `wake` is called when there is work(). The flows must outlive it.
  FeedFollower(Flows& flows, uint32_t flow, std::vector<Reader> readers, std::function<void()> wake);

  const std::optional<FeedWork>& work() const { return work_; }
  /// A step has taken work() up to there; none: all of it.
  void advance(std::optional<FeedPlace> place);

  /// Null if it does not serve that input.
  const Reader* find(StoreId store, size_t input) const;
  void note_progress(const AllProgress& progress);
  /// Whether the view may have missed changes, for which no pass has begun. A view with a fault awaits none.
  bool awaits_pass(StoreId view) const;
  /// Begins another pass, unless one is beginning.
  void want_pass();
  /// Why the source is not read now. Empty if it is.
  const std::string& problem() const { return problem_; }

 private:
  /// It reads the source's rows. Where these come in no order, it then looks up the keys of each reader's mirror.
  struct Pass {
    std::optional<Bytes> from = Bytes();
    std::vector<size_t> mirrors{};  // the readers whose keys are left
    Bytes mirror_from{};
    ChangedKeys unconfirmed{};
  };

  Task<void> run();
  Task<Status> follow();
  Task<Result<std::unique_ptr<FeedSource>>> open();
  Task<void> watch(FeedSource& source, Status& lost);
  Task<Status> read_batch(FeedSource& source, FeedBatch& batch);
  Task<Status> read_some(FeedSource& source, ChangedKeys& keys, FeedBatch& batch);
  Task<Status> read_page_of_pass(FeedSource& source, FeedBatch& batch);
  Task<Status> begin_pass(const FeedSource& source);
  Task<Status> add_expired();
  struct Keys {
    std::vector<Bytes> keys;
    std::optional<Bytes> next;
  };
  Task<Result<Keys>> stored_keys(Bytes prefix, Bytes from, Bytes to);
  FeedBatch new_batch() const;
  Task<void> offer(FeedBatch batch);

  Flows& flows_;
  const uint32_t flow_;
  std::vector<Reader> readers_;
  std::vector<std::string> columns_;
  const std::function<void()> wake_;
  ChangedKeys changed_;
  std::optional<Pass> pass_;
  bool is_beginning_pass_ = false;
  bool has_begun_pass_ = false;  // since the source was last opened
  int64_t looked_for_expiry_s_ = 0;
  std::optional<FeedWork> work_;
  std::string problem_;
  Backoff pauses_{20ms, 1s};
  WaitQueue news_;
  TaskGroup tasks_;
};

}  // namespace asterism::streams
