#include "engine/overlay/kademlia.h"

namespace asterism::overlay {

/// A look-up keeps so many times k candidates.
constexpr size_t candidate_buckets = 8;
/// No network is large enough to fill deeper buckets; a node that chose a near key must not cause their refresh.
constexpr size_t refreshed_buckets_max = 32;

void Kademlia::join(std::vector<Locator> seeds, Instant now) {
  seeds_ = std::move(seeds);
  refresh(now);
}

Kademlia::LookupId Kademlia::find(const Key& target, Instant now) {
  const LookupId id = ++last_lookup_;
  Lookup& lookup = lookups_[id] = {.target = target};
  for (const Contact& contact : table_.nearest(target, 2 * k_, true)) consider(lookup, contact, 1);
  if (table_.size() < k_) {
    for (const Locator& seed : seeds_) {
      const auto is_seed = [&](const Candidate& each) { return each.contact.at == seed; };
      if (std::ranges::none_of(lookup.candidates, is_seed)) ask({own_, seed}, id, 1, now);
    }
  }
  advance(id, now);
  return id;
}

void Kademlia::queried_by(const Contact& sender, Instant now) {
  if (pings_ >= pings_max) return;
  const std::optional<Contact> checked = table_.to_check(sender, now);
  if (!checked) return;
  if (std::ranges::none_of(pending_, [&](const auto& each) { return each.second.to.at == checked->at; }))
    ask(*checked, 0, 0, now);
}

std::optional<Kademlia::LookupId> Kademlia::answered(uint32_t query, const Contact& sender,
                                                     std::span<const Contact> nearer, Instant now) {
  const auto found = pending_.find(query);
  if (found == pending_.end() || found->second.to.at != sender.at) return std::nullopt;
  const Pending pending = found->second;
  pending_.erase(found);
  table_.answered(sender, now);
  end_query(pending, &sender, nearer.first(std::min(nearer.size(), 2 * k_)), now);
  return pending.lookup;
}

void Kademlia::unanswered(uint32_t query, Instant now) {
  if (const auto pending = pending_.extract(query)) end_query(pending.mapped(), nullptr, {}, now);
}

void Kademlia::tick(Instant now) {
  std::vector<Pending> late;
  for (const auto& [id, query] : pending_)
    if (query.deadline <= now) late.push_back(query);
  std::erase_if(pending_, [&](const auto& each) { return each.second.deadline <= now; });
  for (const Pending& query : late) end_query(query, nullptr, {}, now);
  if (now >= refresh_at_) refresh(now);
}

Instant Kademlia::next_tick() const {
  Instant next = refresh_at_;
  for (const auto& [id, query] : pending_) next = std::min(next, query.deadline);
  return next;
}

void Kademlia::ask(const Contact& to, LookupId id, uint32_t hops, Instant now) {
  auto query = static_cast<uint32_t>(random_.next());
  while (pending_.contains(query)) ++query;
  pending_[query] = {to, id, hops, now + query_limit};
  Key target = own_;
  if (id == 0) {
    ++pings_;
  } else {
    Lookup& lookup = lookups_.at(id);
    ++lookup.waiting;
    ++lookup.queries;
    target = lookup.target;
  }
  output_.queries.push_back({query, to.at, target, id});
}

Kademlia::Candidate* Kademlia::consider(Lookup& lookup, const Contact& contact, uint32_t hops) const {
  if (contact.key == own_) return nullptr;
  auto& all = lookup.candidates;
  const auto distance = [&](const Candidate& each) { return each.contact.key ^ lookup.target; };
  const auto place = std::ranges::lower_bound(all, contact.key ^ lookup.target, {}, distance);
  if (place != all.end() && place->contact.key == contact.key)
    return place->contact.at == contact.at ? &*place : nullptr;
  const size_t index = place - all.begin();
  if (index >= candidate_buckets * k_) return nullptr;
  all.insert(place, {contact, hops});
  if (all.size() > candidate_buckets * k_) all.pop_back();
  return &all[index];
}

void Kademlia::end_query(const Pending& query, const Contact* sender, std::span<const Contact> nearer, Instant now) {
  const bool failed = sender == nullptr || sender->key != query.to.key;
  if (failed) table_.failed(query.to);
  if (query.lookup == 0) --pings_;
  const auto found = lookups_.find(query.lookup);
  if (found == lookups_.end()) return;
  Lookup& lookup = found->second;
  --lookup.waiting;
  if (Candidate* asked = failed ? consider(lookup, query.to, query.hops) : nullptr)
    asked->state = Candidate::State::failed;
  if (Candidate* answerer = sender ? consider(lookup, *sender, query.hops) : nullptr)
    answerer->state = Candidate::State::answered;
  for (const Contact& contact : nearer) consider(lookup, contact, query.hops + 1);
  advance(query.lookup, now);
}

void Kademlia::advance(LookupId id, Instant now) {
  Lookup& lookup = lookups_.at(id);
  Found found{.lookup = id, .nearest = {}};
  size_t alive = 0;
  for (Candidate& each : lookup.candidates) {
    if (each.state == Candidate::State::failed) continue;
    if (++alive > k_) break;
    if (each.state == Candidate::State::answered) {
      if (found.nearest.empty()) found.hops = each.hops;
      found.nearest.push_back(each.contact);
    } else if (each.state == Candidate::State::fresh && lookup.waiting < parallel_queries &&
               lookup.queries < queries_of_a_lookup_max) {
      each.state = Candidate::State::asked;
      ask(each.contact, id, each.hops, now);
    }
  }
  if (lookup.waiting > 0 && found.nearest.size() < k_) return;
  found.queries = lookup.queries;
  output_.found.push_back(std::move(found));
  lookups_.erase(id);
  if (id != joining_ || table_.size() < k_) return;
  for (size_t bucket = 0; bucket + 1 < std::min(table_.depth(), refreshed_buckets_max); ++bucket)
    if (table_.size_of(bucket) == 0) find(random_key_in(bucket), now);
}

void Kademlia::refresh(Instant now) {
  if (table_.size() < k_) {
    refresh_at_ = now + rejoin_after_;
    rejoin_after_ = std::min(2 * rejoin_after_, RoutingTable::stale_after);
    joining_ = last_lookup_ + 1;
    find(own_, now);
    return;
  }
  refresh_at_ = now + refresh_every;
  rejoin_after_ = 2s;
  if (const auto bucket = table_.stale_bucket(now))
    find(*bucket < refreshed_buckets_max ? random_key_in(*bucket) : own_, now);
}

Key Kademlia::random_key_in(size_t bucket) {
  Key key = own_;
  key.words[0] ^= (random_.next() | uint64_t{1} << 63) >> bucket;
  return key;
}

}  // namespace asterism::overlay
