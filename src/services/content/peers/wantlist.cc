#include "services/content/peers/wantlist.h"

namespace asterism::content {

size_t Wantlist::apply(std::vector<WantlistEntry> entries, bool replaces_all) {
  if (replaces_all) *this = Wantlist();
  std::multimap<int32_t, WantlistEntry*, std::greater<>> by_priority;
  for (WantlistEntry& entry : entries) {
    if (entry.kind == WantlistEntry::Kind::cancel)
      erase(entry.cid.hash);
    else if (!entry.cid.hash.is_identity())  // its asker has the content already
      by_priority.emplace(entry.priority, &entry);
  }
  size_t dropped = 0;
  for (const auto& [priority, entry] : by_priority) dropped += !add(std::move(*entry));
  return dropped;
}

bool Wantlist::add(WantlistEntry entry) {
  if (!wants_.contains(entry.cid.hash) && wants_.size() == wants_max) {
    if (missing_.empty()) return false;
    erase(missing_.begin()->second->entry.cid.hash);
  }
  const auto [place, is_new] = wants_.try_emplace(entry.cid.hash);
  Wanted& want = place->second;
  if (!is_new && want.entry.kind == WantlistEntry::Kind::block) entry.kind = WantlistEntry::Kind::block;
  const bool is_same = !is_new && entry.kind == want.entry.kind && entry.sends_dont_have <= want.entry.sends_dont_have;
  // The answer to the earlier want is on its way.
  if (is_same && want.state != State::missing) return true;
  want.entry = std::move(entry);
  move_to(want, State::queued);
  return true;
}

void Wantlist::erase(Multihash hash) {
  const auto found = wants_.find(hash);
  if (found == wants_.end()) return;
  move_to(found->second, State::taken);
  wants_.erase(found);
}

void Wantlist::move_to(Wanted& want, State state) {
  queued_.erase(want.ticket);
  missing_.erase(want.ticket);
  want.state = state;
  want.ticket = ++last_ticket_;
  if (state == State::queued) queued_[want.ticket] = &want;
  if (state == State::missing) missing_[want.ticket] = &want;
}

std::vector<WantlistEntry> Wantlist::take(size_t count_max) {
  std::vector<WantlistEntry> taken;
  while (!queued_.empty() && taken.size() < count_max) {
    Wanted& want = *queued_.begin()->second;
    taken.push_back(want.entry);
    move_to(want, State::taken);
  }
  return taken;
}

bool Wantlist::is_taken(const Multihash& hash) const {
  const auto found = wants_.find(hash);
  return found != wants_.end() && found->second.state == State::taken;
}

void Wantlist::settle(const Multihash& hash) {
  if (is_taken(hash)) wants_.erase(hash);
}

void Wantlist::miss(const Multihash& hash) {
  if (!is_taken(hash)) return;
  Wanted& want = wants_.at(hash);
  want.entry.sends_dont_have = false;
  move_to(want, State::missing);
}

void Wantlist::retry_missing() {
  while (!missing_.empty()) move_to(*missing_.begin()->second, State::queued);
}

}  // namespace asterism::content
