#include "services/queues/broker/browser.h"

namespace asterism::queues {

Task<Status> Browser::open(proto::QueueName queue, Bytes selector) {
  if (!selector.empty()) {
    CO_TRY(selector_, Selector::parse(selector));
  }
  CO_TRY(const proto::QueueInfo info, co_await groups_.describe(std::move(queue)));
  queue_ = info.definition().queue();
  for (const proto::Lane& lane : info.state().lanes()) tails_.push_back(lane.tail());
  co_return Status();
}

std::optional<Browser::Found> Browser::take() {
  if (page_.empty() || page_.front().lacks_body) return std::nullopt;
  Found first = std::move(page_.front());
  page_.pop_front();
  return first;
}

Task<Status> Browser::read_large_body() {
  Found& first = page_.front();
  Result<Buffer> body = co_await large_bodies_.read(groups_.group_of(queue_), first.message);
  if (!body && body.error().code == ErrorCode::not_found) {
    page_.pop_front();
    co_return Status();
  }
  CO_TRY(first.large_body, std::move(body));
  first.lacks_body = false;
  co_return Status();
}

Task<Status> Browser::read_more() {
  if (!page_.empty()) co_return co_await read_large_body();
  proto::Question question;
  *question.mutable_queue() = queue_;
  proto::Question::Browse& wanted = *question.mutable_browse();
  wanted.mutable_ends()->Resize(static_cast<int>(tails_.size()) - 1, 0);
  wanted.add_ends(tails_.back());
  wanted.set_from(std::max(from_, key::messages(queue_.id())));
  CO_TRY(auto answer, co_await groups_.wait(groups_.group_of(queue_), std::move(question), key::state(queue_.id())));
  if (!answer) co_return Status();
  from_ = answer->rest().from();
  if (!answer->has_rest()) tails_.pop_back();
  while (!tails_.empty() && tails_.back() == 0) tails_.pop_back();
  for (Bytes& each : *answer->mutable_messages()) {
    CO_TRY(const Message message, Message::decode(each));
    if (!selector_ || selector_->matches(message))
      page_.push_back({.message = std::move(each), .lacks_body = message.is_large()});
  }
  co_return Status();
}

}  // namespace asterism::queues
