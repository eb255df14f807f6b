#include "services/keys/zookeeper/rounds.h"

#include "engine/runtime/slices.h"
#include "services/keys/zookeeper/limits.h"

namespace asterism::keys::zookeeper {

namespace {

/// A round to a frozen leader is given up early, since sessions wait for it. The limit doubles for a slow one.
constexpr Duration round_limit_least = 500ms, round_limit_most = 2s;
constexpr Duration round_again_after = 10ms;
constexpr Duration change_wait_limit = 5s, change_wait_again_after = 100ms;
constexpr uint64_t watch_work = 5;
constexpr size_t watches_removed_at_once = 4096;

}  // namespace

Watches::Watcher Rounds::join(Client& client) {
  clients_[++last_client_] = &client;
  return last_client_;
}

void Rounds::leave(Watches::Watcher client) {
  clients_.erase(client);
  watches_.remove_all(client);
}

Task<void> Rounds::leave_in_slices(Watches::Watcher client) {
  clients_.erase(client);
  while (watches_.remove_some(client, watches_removed_at_once)) co_await long_turn();
}

void Rounds::ask(Watches::Watcher client, proto::Reads reads) {
  orders_.push_back({.client = client, .reads = std::move(reads)});
  start_asking();
}

void Rounds::stop() {
  listening_.cancel();
  asking_.cancel();
  orders_.clear();
}

void Rounds::start_asking() {
  if (asking_.size() == 0) asking_.spawn(keep_asking());
}

Task<void> Rounds::keep_asking() {
  Duration limit = round_limit_least;
  while (!orders_.empty() || (is_behind_ && watches_.size() > 0)) {
    const Instant began = asking_.executor().now();
    if (co_await run_round(limit)) {
      limit = round_limit_least;
      co_await yield_now();  // clients that have their replies may add to the next round
      continue;
    }
    if (asking_.executor().now() - began >= limit) limit = std::min(2 * limit, round_limit_most);
    co_await sleep_for(round_again_after);
  }
  is_behind_ = false;
  round_ended_.wake_all();
}

/// Whether the leader has answered.
Task<bool> Rounds::run_round(Duration limit) {
  proto::Question question;
  const std::vector<Watches::Watcher> askers = fill(question);
  const Instant asked = asking_.executor().now();
  const bool was_behind = std::exchange(is_behind_, false);
  Result<proto::Answer> answer = co_await group_.ask(question, asked + limit);
  const int answered = answer ? std::min(answer->replies_size(), question.reads_size()) : 0;
  for (int i = question.reads_size() - 1; i >= answered; --i)
    orders_.push_front({.client = askers[i], .reads = std::move(*question.mutable_reads(i))});
  if (!answer) {
    is_behind_ |= was_behind;
    co_return false;
  }
  deliver_changes(*answer);
  Slicer slicer;
  for (int i = 0; i < answered; ++i) {
    // No change is delivered while this gives way, but the client may leave.
    for (proto::Reply& reply : *answer->mutable_replies(i)->mutable_replies())
      for (const proto::Reply::Watch& watch : reply.watches()) {
        co_await slicer.after(watch_work);
        if (!clients_.contains(askers[i])) break;
        if (watches_.add(askers[i], static_cast<WatchKind>(watch.kind()), watch.path())) continue;
        reply.set_code(std::to_underlying(Code::system_error));
        break;
      }
    if (const auto client = clients_.find(askers[i]); client != clients_.end())
      client->second->take_replies(answer->replies(i), zxid_, asked);
  }
  if (watches_.size() > 0 && listening_.size() == 0) listening_.spawn(listen_for_changes());
  round_ended_.wake_all();
  co_return true;
}

/// Returns the client of each of the question's reads.
std::vector<Watches::Watcher> Rounds::fill(proto::Question& question) {
  if (watches_.size() > 0) question.set_changes_after(zxid_);
  std::vector<Watches::Watcher> askers;
  size_t reads = 0, bytes = 0;
  for (; !orders_.empty() && reads < round_reads_max && bytes < round_bytes_wanted; orders_.pop_front()) {
    Order& order = orders_.front();
    if (!clients_.contains(order.client)) continue;
    reads += std::max(order.reads.requests_size(), 1);
    bytes += order.reads.ByteSizeLong();
    askers.push_back(order.client);
    *question.add_reads() = std::move(order.reads);
  }
  return askers;
}

void Rounds::deliver_changes(const proto::Answer& answer) {
  // The zxid falls only after an operator has accepted a loss of data.
  if (answer.has_forgotten_changes() || answer.head().zxid() < zxid_)
    for (const auto& [number, client] : clients_)
      if (watches_.has_any(number)) client->drop();
  for (const proto::Change& change : answer.changes())
    for (const Watches::Watcher watcher : watches_.fire(EventType{change.type()}, change.path()))
      if (const auto client = clients_.find(watcher); client != clients_.end()) client->second->take_event(change);
  zxid_ = answer.head().zxid();
}

/// Only starts rounds: changes that came by a second way could overtake the replies that set their watches.
Task<void> Rounds::listen_for_changes() {
  while (watches_.size() > 0) {
    const int64_t known = zxid_;
    const Result<bool> changed = co_await group_.wait_for_change(known, asking_.executor().now() + change_wait_limit);
    if (!changed) co_await sleep_for(change_wait_again_after);
    // A round that has ended meanwhile may have brought the change.
    if (!changed.value_or(false) || zxid_ != known) continue;
    is_behind_ = true;
    start_asking();
    co_await round_ended_.wait();
  }
}

}  // namespace asterism::keys::zookeeper
