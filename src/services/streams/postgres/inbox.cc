#include "services/streams/postgres/inbox.h"

#include "services/streams/postgres/messages.h"

namespace asterism::streams::postgres {

namespace {

/// Reading pauses while the queued messages have more.
constexpr size_t read_ahead_bytes = 64 << 10;
/// Other work runs after so many messages of one connection.
constexpr size_t messages_per_turn = 32;

}  // namespace

Task<void> Inbox::fill() {
  end_ = co_await receive_all();
  arrived_.wake_all();
}

Task<SqlStatus> Inbox::receive_all() {
  while (true) {
    while (queued_bytes_ > read_ahead_bytes) co_await taken_.wait();
    CO_TRY_STATUS(session::hold(held_, queued_bytes_ + input_.rest().size()));
    CO_TRY(const std::optional<Message> message, first_message(input_.rest(), message_bytes_max));
    if (!message) {
      if (!arriving_.set(input_.rest().size())) co_await arriving_.wait();
      CO_TRY_STATUS(co_await input_.receive());
      continue;
    }
    messages_.push_back({.type = message->type, .body = Bytes(message->body), .claim = arriving_.take()});
    queued_bytes_ += sizeof(Received) + message->body.size();
    input_.take(message->size);
    arrived_.wake_all();
  }
}

Task<SqlResult<char>> Inbox::next_type() {
  while (messages_.empty()) {
    CO_TRY_STATUS(SqlStatus(end_));
    co_await arrived_.wait();
    taken_in_turn_ = 0;
  }
  co_return messages_.front().type;
}

Task<SqlResult<Inbox::Received>> Inbox::take() {
  if (++taken_in_turn_ % messages_per_turn == 0) co_await yield_now();
  if (messages_.empty()) CO_TRY_STATUS(co_await next_type());
  Received message = std::move(messages_.front());
  messages_.pop_front();
  queued_bytes_ -= sizeof(Received) + message.body.size();
  taken_.wake_all();
  co_return message;
}

}  // namespace asterism::streams::postgres
