#include "front/groups/group_watch.h"

namespace asterism::group_set {

constexpr Duration watch_again_after = 1s;

Watch::Subscription::Subscription(Watch& watch, std::span<const Bytes> subjects) : watch_(watch) {
  for (const Bytes& subject : subjects) places_.push_back(watch.subscriptions_.emplace(xxh3(subject), this));
}

Watch::Subscription::~Subscription() {
  for (const auto place : places_) watch_.subscriptions_.erase(place);
}

Task<Status> Watch::Subscription::changed() {
  if (watch_.tasks_.size() == 0) watch_.tasks_.spawn(watch_.run());
  while (!changed_) co_await waiting_.wait();
  changed_ = false;
  co_return Status{};
}

void Watch::Subscription::wake() {
  changed_ = true;
  waiting_.wake_all();
}

Task<void> Watch::run() {
  while (!subscriptions_.empty()) {
    Request request;
    request.set_group(group_);
    request.set_changes_after(index_);
    const Instant deadline = tasks_.executor().now() + 3 * GroupClient::attempt_limit;
    const Result<Reply> reply = co_await caller_.call(std::move(request), deadline);
    if (reply)
      wake(*reply);
    else if (reply.error().code != ErrorCode::timeout)
      co_await sleep_for(watch_again_after);
  }
}

void Watch::wake(const Reply& reply) {
  index_ = reply.index();
  if (reply.all_changed())
    for (const auto& [subject, subscription] : subscriptions_) subscription->wake();
  for (const uint64_t subject : reply.subjects()) {
    const auto [first, end] = subscriptions_.equal_range(subject);
    for (auto each = first; each != end; ++each) each->second->wake();
  }
}

}  // namespace asterism::group_set
