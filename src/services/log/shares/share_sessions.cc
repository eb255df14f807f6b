#include "services/log/shares/share_sessions.h"

#include <algorithm>

namespace asterism::log {

constexpr size_t share_session_bytes = 500, session_place_bytes = 150;

ShareSession::ShareSession(ShareSessions& all, std::string group, std::string member)
    : all_(all), key_(std::move(group), std::move(member)), holder_(++all.last_holder_), held_(&all.memory_) {
  charge();
}

void ShareSession::charge() {
  held_.set(share_session_bytes + 2 * (key_.first.size() + key_.second.size()) + places_.size() * session_place_bytes);
}

void ShareSession::close() {
  if (std::exchange(is_closed_, true)) return;
  all_.sessions_.erase(key_);
  for (const auto& [name, place] : std::exchange(places_, {}))
    if (place.share) place.share->release(holder_);
  charge();
}

bool ShareSession::advance(int32_t epoch) {
  if (epoch != next_epoch_) return false;
  next_epoch_ = epoch == INT32_MAX ? 1 : epoch + 1;
  return true;
}

bool ShareSession::add(std::span<const GroupPartition> places) {
  const auto added =
      static_cast<size_t>(std::ranges::count_if(places, [&](GroupPartition each) { return !places_.contains(each); }));
  if (added > 0 && (places_.size() + added > places_max || held_.share_is_at_limit())) return false;
  for (const GroupPartition& place : places) places_[place].is_fetched = true;
  charge();
  return true;
}

void ShareSession::forget(std::span<const GroupPartition> places) {
  for (const GroupPartition& place : places) {
    const auto found = places_.find(place);
    if (found == places_.end()) continue;
    found->second.is_fetched = false;
    if (found->second.share) found->second.share->stop_fetching(holder_);
  }
  std::erase_if(places_, [&](const auto& each) {
    const Place& place = each.second;
    return !place.is_fetched && !(place.share && place.share->is_held_by(holder_));
  });
  charge();
}

std::vector<GroupPartition> ShareSession::places_to_fetch() {
  std::vector<GroupPartition> fetched;
  for (const auto& [name, place] : places_)
    if (place.is_fetched) fetched.push_back(name);
  if (!fetched.empty())
    std::ranges::rotate(fetched, fetched.begin() + static_cast<ptrdiff_t>(fetches_++ % fetched.size()));
  return fetched;
}

std::shared_ptr<LedShare> ShareSession::share(GroupPartition place, ShardId partition) {
  const auto found = places_.find(place);
  if (found == places_.end()) return nullptr;
  std::shared_ptr<LedShare>& share = found->second.share;
  if (share) return share;
  share = all_.share(key_.first, place, partition);
  // The group may have been empty and reset, while a connection of an earlier member has stayed open.
  share->doubt();
  return share;
}

std::shared_ptr<ShareSession> ShareSessions::open(const std::string& group, const std::string& member) {
  if (const auto earlier = find(group, member)) earlier->close();
  if (memory_.is_at_limit()) return nullptr;
  auto session = std::make_shared<ShareSession>(*this, group, member);
  sessions_[{group, member}] = session;
  return session;
}

std::shared_ptr<ShareSession> ShareSessions::find(const std::string& group, const std::string& member) const {
  const auto found = sessions_.find({group, member});
  return found == sessions_.end() ? nullptr : found->second.lock();
}

std::shared_ptr<LedShare> ShareSessions::share(const std::string& group, GroupPartition place, ShardId partition) {
  const auto [entry, is_new] = shares_.try_emplace({group, place});
  if (!is_new) return entry->second.lock();
  const auto forget = [this, entry](LedShare* share) {
    shares_.erase(entry);
    std::default_delete<LedShare>()(share);
  };
  const std::shared_ptr<LedShare> made(std::make_unique<LedShare>(store_, memory_, group, place, partition).release(),
                                       forget);
  entry->second = made;
  return made;
}

}  // namespace asterism::log
