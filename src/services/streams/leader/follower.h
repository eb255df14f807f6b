// What the followers of other services have in common: they offer one batch at a time to the steps of a flow.
#pragma once

#include "services/streams/flow/flows.h"
#include "services/streams/flow/step_feeds.h"

namespace asterism::streams {

/// The input of a view that reads another service.
struct FollowedInput {
  FeedReader of;
  std::shared_ptr<const Entry> view, source;
  proto::InputProgress progress{};  // as of the latest step
  /// The results of origins_in() and changed_types() from when the source was last opened.
  std::optional<Origins> origins{};
  std::string warning{};

  const std::vector<bool>& needed() const { return view->relation->plan->inputs[of.input].needed; }
  bool is_same(const FollowedInput& other) const {
    return of.view == other.of.view && of.store == other.of.store && of.input == other.of.input;
  }
  void note_progress(const AllProgress& all);
  /// Sets the fault, the origins and the warning.
  void note_shape(const FeedShape& shape);
};

/// Whether an error of a source persists until somebody changes the source.
bool is_lasting(const Error& error);

class Follower {
 public:
  /// `wake` is called when there is work(). The flows must outlive it.
  Follower(Flows& flows, uint32_t flow, std::function<void()> wake)
      : flows_(flows), flow_(flow), wake_(std::move(wake)) {}
  virtual ~Follower() = default;

  const std::optional<FeedWork>& work() const { return work_; }
  /// Records that a step has consumed work() up to `place`, or all of it if `place` is none.
  void advance(std::optional<FeedPlace> place);

  /// Returns the input, or null if this follower does not serve it.
  virtual const FollowedInput* find(StoreId store, size_t input) const = 0;
  /// Whether the view may have missed changes, for which no pass has begun. A view with a fault awaits none.
  virtual bool awaits_pass(StoreId view) const = 0;
  /// Requests a pass: see Request.Report.passes. This follower must serve the pass's input.
  virtual void want_pass(const proto::Request::Report::Pass& pass) = 0;
  /// Why the view does not get the source's changes now. Empty if it does.
  virtual std::string problem(StoreId view) const = 0;

 protected:
  /// Publishes `work` as work(), and completes when steps have consumed all of it.
  Task<void> offer(FeedWork work);

  Flows& flows_;
  const uint32_t flow_;
  const std::function<void()> wake_;
  WaitQueue news_;

 private:
  std::optional<FeedWork> work_;
};

}  // namespace asterism::streams
