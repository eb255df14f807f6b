#include "services/applications/process/mailbox.h"

#include <algorithm>

namespace asterism::applications {

constexpr size_t mailbox_slots_kept = 16;

void Mailbox::push(Term value, const std::shared_ptr<Account>& account) {
  const size_t bytes = Message::overhead_bytes + value.weight();
  *total_ += bytes;
  messages_.push_back({std::move(value), Charge(account, bytes), ++pushed_});
}

size_t Mailbox::index_after(uint64_t number) const {
  const auto all = messages();
  return std::ranges::upper_bound(all, number, {}, &Message::number) - all.begin();
}

Message Mailbox::take(size_t index) {
  const auto place = messages_.begin() + static_cast<ptrdiff_t>(first_ + index);
  Message taken = std::move(*place);
  *total_ -= taken.bytes();
  if (index == 0)
    ++first_;
  else
    messages_.erase(place);
  if (2 * first_ >= messages_.size()) {
    messages_.erase(messages_.begin(), messages_.begin() + static_cast<ptrdiff_t>(std::exchange(first_, 0)));
    if (messages_.capacity() > mailbox_slots_kept + 8 * messages_.size()) messages_.shrink_to_fit();
  }
  return taken;
}

void Mailbox::remove_closed_accounts() {
  std::erase_if(messages_, [this](const Message& message) {
    const bool closed = message.charge.account() && message.charge.account()->closed;
    if (closed) *total_ -= message.bytes();
    return closed;
  });
}

void Mailbox::clear() {
  for (const Message& message : messages()) *total_ -= message.bytes();
  messages_ = std::vector<Message>();
  first_ = 0;
}

}  // namespace asterism::applications
