#include "services/keys/redis/subscribers.h"

#include "engine/runtime/timeout.h"
#include "services/keys/resp/glob.h"

namespace asterism::keys {

namespace {

constexpr Duration renew_every = Machine::holder_lease / 3, fetch_limit = 60s;
/// Messages wait no longer for backlogs that do not shrink.
constexpr Duration backlog_patience = 1s, backlog_poll = 5ms;
/// Units of work. Sending takes a system call.
constexpr uint64_t delivery_work = 20, pattern_work = 3;
/// A pattern and a channel whose lengths multiply to more are matched on a fiber.
constexpr size_t matched_at_once_max = 64 << 10;

Task<Result<uint64_t>> receive_number(std::unique_ptr<OneShot<uint64_t>> number) {
  co_return co_await number->receive();
}

Task<Status> without_number(Task<Result<uint64_t>> task) {
  CO_TRY_STATUS(co_await std::move(task));
  co_return Status();
}

}  // namespace

Task<Status> Subscribers::add(uint64_t id, Subscriber& subscriber, ChannelKind kind, std::span<const Bytes> names) {
  struct Adding {
    Subscribers& of;
    uint64_t number;
    ~Adding() {
      of.adding_.erase(number);
      of.added_.wake_all();
    }
  } const adding{*this, *adding_.insert(++adds_).first};

  if (holder_ == 0) {
    holder_ = context_.random.next() | 1;
    is_committed_ = false;
  }
  const uint64_t holder = holder_;
  for (const Bytes& name : names) of(kind)[name].try_emplace(id, Listener{&subscriber});
  CO_TRY(const uint64_t last_message, co_await tell(kind, names));
  if (holder != holder_) co_return fail(ErrorCode::unavailable, "the node's subscriptions have expired");
  for (const Bytes& name : names) {
    uint64_t& after = of(kind).at(name).at(id).after;
    after = std::min(after, last_message);
  }
  co_return Status();
}

Task<Status> Subscribers::remove(uint64_t id, ChannelKind kind, std::span<const Bytes> names) {
  for (const Bytes& name : names) {
    const auto found = of(kind).find(name);
    if (found != of(kind).end() && found->second.erase(id) > 0 && found->second.empty()) of(kind).erase(found);
  }
  if (holder_ == 0 || names.empty()) return finished<Status>(Status());
  return without_number(tell(kind, names));
}

size_t Subscribers::count(ChannelKind kind, BytesView name) const {
  const ByName& all = by_kind_[static_cast<size_t>(kind)];
  const auto found = all.find(name);
  return found == all.end() ? 0 : found->second.size();
}

/// Proposes how many subscribers these names have now. The proposal outlives the task, which has the last message.
Task<Result<uint64_t>> Subscribers::tell(ChannelKind kind, std::span<const Bytes> names) {
  proto::Entry entry;
  proto::Subscribe& subscribe = *entry.mutable_subscribe();
  subscribe.set_holder(holder_);
  subscribe.set_is_new(!is_committed_);
  for (const Bytes& name : names) {
    proto::Subscription& change = *subscribe.add_changes();
    change.set_kind(static_cast<uint32_t>(kind));
    change.set_name(name);
    change.set_subscribers(static_cast<uint32_t>(count(kind, name)));
  }
  auto last_message = std::make_unique<OneShot<uint64_t>>();
  tasks_.spawn(commit(holder_, groups_.propose(standalone_group, entry), last_message->sender()));
  return receive_number(std::move(last_message));
}

Task<void> Subscribers::commit(uint64_t holder, Task<Result<Bytes>> proposal, OneShot<uint64_t>::Sender last_message) {
  const Result<Bytes> bytes = co_await std::move(proposal);
  if (!bytes) {
    last_message.send(fail(bytes.error()));
    co_return lose(holder);
  }
  proto::Outcome outcome;
  outcome.ParseFromString(*bytes);
  last_message.send(outcome.last_message());
  if (holder != holder_ || std::exchange(is_committed_, true)) co_return;
  tasks_.spawn(renew(holder));
  tasks_.spawn(fetch(holder, outcome.last_message()));
}

Task<void> Subscribers::renew(uint64_t holder) {
  for (co_await sleep_for(renew_every); holder == holder_; co_await sleep_for(renew_every)) {
    if (std::ranges::all_of(by_kind_, &ByName::empty))
      lose(holder);
    else
      (void)co_await tell(ChannelKind::plain, {});
  }
  proto::Entry drop;
  drop.set_drop_holder(holder);
  (void)co_await groups_.propose(standalone_group, drop);
}

Task<void> Subscribers::fetch(uint64_t holder, uint64_t after) {
  proto::Question question;
  question.mutable_messages()->set_holder(holder);
  while (holder == holder_) {
    question.mutable_messages()->set_number(after);
    const Result<std::optional<Bytes>> bytes =
        co_await groups_.set().wait(standalone_group, question.SerializeAsString(), {Bytes(channels::subject)},
                                    context_.executor.now() + fetch_limit);
    if (!bytes) co_return lose(holder);
    proto::Messages answer;
    if (!*bytes || !answer.ParseFromString(**bytes)) continue;
    // A subscription may have been committed before these messages, while its outcome is still on its way.
    for (const uint64_t adds = adds_; !adding_.empty() && *adding_.begin() <= adds;) co_await added_.wait();
    if (holder != holder_) co_return;
    Slicer slicer;
    for (const proto::Message& message : answer.messages()) co_await deliver(holder, message, slicer);
    after = answer.through();
    delivered_version_ = std::max(delivered_version_, answer.version());
    delivered_.wake_all();
  }
}

Task<void> Subscribers::await_delivery(uint64_t version) {
  constexpr Duration delivery_patience = 1s;
  const Instant until = context_.executor.now() + delivery_patience;
  while (holder_ != 0 && is_committed_ && delivered_version_ < version)
    if (!co_await with_deadline(until, woken(delivered_))) break;
}

// Subscribers come and go while a delivery gives way, so it finds its place again after each step.

Task<void> Subscribers::deliver(uint64_t holder, const proto::Message& message, Slicer& slicer) {
  const Bytes& channel = message.channel();
  const ChannelKind kind = message.is_invalidation() ? ChannelKind::invalidations
                           : message.is_sharded()    ? ChannelKind::sharded
                                                     : ChannelKind::plain;
  co_await deliver_to(holder, message, kind, channel, slicer);
  if (kind != ChannelKind::plain) co_return;
  const ByName& patterns = of(ChannelKind::pattern);
  Bytes pattern;
  for (auto next = patterns.begin(); next != patterns.end(); next = patterns.upper_bound(pattern)) {
    pattern = next->first;
    const size_t steps = pattern.size() * channel.size();
    bool fits = false;
    co_await in_slices_if(steps > matched_at_once_max, [&] { fits = resp::matches(pattern, channel); });
    if (fits) co_await deliver_to(holder, message, ChannelKind::pattern, pattern, slicer);
    co_await slicer.after(pattern_work + work_of_copy(steps));
  }
}

Task<void> Subscribers::deliver_to(uint64_t holder, const proto::Message& message, ChannelKind kind, BytesView name,
                                   Slicer& slicer) {
  const auto pattern = kind == ChannelKind::pattern ? std::optional(name) : std::nullopt;
  for (uint64_t from_id = 0; holder == holder_;) {
    const auto listeners = of(kind).find(name);
    if (listeners == of(kind).end()) break;
    const auto next = listeners->second.lower_bound(from_id);
    if (next == listeners->second.end()) break;
    from_id = next->first + 1;
    if (next->second.after < message.number()) next->second.subscriber->deliver(message, pattern);
    co_await slicer.after(delivery_work + work_of_copy(message.payload().size()));
    if (memory_.used() <= backlogs_bytes_max)
      are_backlogs_stuck_ = false;
    else if (!are_backlogs_stuck_)
      co_await wait_for_readers();
  }
}

/// Each subscriber gets a copy of a message, and thousands of copies would exceed any budget.
Task<void> Subscribers::wait_for_readers() {
  const Instant until = context_.executor.now() + backlog_patience;
  while (memory_.used() > backlogs_bytes_max && !are_backlogs_stuck_) {
    co_await sleep_for(backlog_poll);
    are_backlogs_stuck_ = context_.executor.now() >= until;
  }
}

void Subscribers::lose(uint64_t holder) {
  if (holder != holder_) return;
  holder_ = 0;
  std::set<uint64_t> lost;
  for (const ByName& names : std::exchange(by_kind_, {}))
    for (const auto& [name, listeners] : names)
      for (const auto& [id, listener] : listeners) {
        listener.subscriber->lose();
        lost.insert(id);
      }
  groups_.discards().note(Discard::subscriber, lost.size());
}

}  // namespace asterism::keys
