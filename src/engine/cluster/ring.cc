#include "engine/cluster/ring.h"

#include <algorithm>
#include <utility>

#include "engine/cluster/node_sets.h"

namespace asterism {

void Ring::add(NodeId node, NodePlace place, const std::vector<int64_t>& tokens) {
  for (int64_t token : tokens) tokens_.emplace(token, node);
  if (places_.contains(node)) return;  // it gets more tokens
  Datacenter& datacenter = datacenters_[place.datacenter];
  ++datacenter.racks[place.rack];
  ++datacenter.machines[asterism::machine_of(node, place)];
  places_[node] = std::move(place);
}

void Ring::remove(NodeId node) {
  const auto removed = places_.extract(node);
  if (removed.empty()) return;
  const NodePlace& place = removed.mapped();
  const NodeId machine = asterism::machine_of(node, place);
  Datacenter& datacenter = datacenters_.at(place.datacenter);
  if (--datacenter.racks.at(place.rack) == 0) datacenter.racks.erase(place.rack);
  if (--datacenter.machines.at(machine) == 0) datacenter.machines.erase(machine);
  if (datacenter.machines.empty()) datacenters_.erase(place.datacenter);
  std::erase_if(tokens_, [&](const auto& entry) { return entry.second == node; });
}

NodeId Ring::machine_of(NodeId node) const {
  const auto place = places_.find(node);
  return place == places_.end() ? node : asterism::machine_of(node, place->second);
}

size_t Ring::machines() const {
  size_t count = 0;
  for (const auto& [name, datacenter] : datacenters_) count += datacenter.machines.size();
  return count;
}

size_t Ring::machines_in(const std::string& datacenter) const {
  const auto found = datacenters_.find(datacenter);
  return found == datacenters_.end() ? 0 : found->second.machines.size();
}

std::vector<TokenRange> Ring::ranges() const {
  std::vector<TokenRange> ranges;
  if (tokens_.empty()) return ranges;
  int64_t previous = tokens_.rbegin()->first;
  for (const auto& [token, node] : tokens_) {
    ranges.push_back({previous, token});
    previous = token;
  }
  return ranges;
}

/// Calls visit(node) for the owner of every token from `token` on, once round, until it returns false.
template <class Visit>
void Ring::walk(int64_t token, Visit&& visit) const {
  auto it = tokens_.lower_bound(token);
  for (size_t i = 0; i < tokens_.size(); ++i, ++it) {
    if (it == tokens_.end()) it = tokens_.begin();
    if (!visit(it->second)) return;
  }
}

std::vector<NodeId> Ring::place_simple(int64_t token, size_t count) const {
  count = std::min(count, machines());
  std::vector<NodeId> chosen, used_machines;
  walk(token, [&](NodeId node) {
    const NodeId machine = machine_of(node);
    if (chosen.size() < count && !contains(used_machines, machine)) {
      chosen.push_back(node);
      used_machines.push_back(machine);
    }
    return chosen.size() < count;
  });
  return chosen;
}

std::vector<NodeId> Ring::place_by_rack(int64_t token, const std::map<std::string, size_t>& count) const {
  struct Choice {
    size_t missing = 0, racks_left = 0;
    std::vector<std::string_view> racks_used{};
    std::vector<NodeId> skipped{};  // on a rack that is used already, in walking order
  };
  std::map<std::string_view, Choice> choices;
  size_t total = 0;
  for (const auto& [name, wanted] : count) {
    const auto datacenter = datacenters_.find(name);
    if (datacenter == datacenters_.end()) continue;
    choices[name] = {.missing = std::min(wanted, datacenter->second.machines.size()),
                     .racks_left = datacenter->second.racks.size()};
    total += choices[name].missing;
  }
  std::vector<NodeId> chosen, seen_machines;
  const auto take = [&](Choice& choice, NodeId node) {
    chosen.push_back(node);
    --choice.missing;
  };
  walk(token, [&](NodeId node) {
    const NodePlace& place = places_.at(node);
    const auto found = choices.find(place.datacenter);
    const NodeId machine = asterism::machine_of(node, place);
    if (found == choices.end() || found->second.missing == 0 || contains(seen_machines, machine))
      return chosen.size() < total;
    Choice& choice = found->second;
    const bool is_new_rack = std::ranges::find(choice.racks_used, place.rack) == choice.racks_used.end();
    if (!is_new_rack && choice.racks_left > 0) {
      if (choice.skipped.size() >= choice.missing) return true;  // more could not be taken
      seen_machines.push_back(machine);
      choice.skipped.push_back(node);
      return true;
    }
    seen_machines.push_back(machine);
    take(choice, node);
    if (is_new_rack) choice.racks_used.push_back(place.rack);
    if (is_new_rack && --choice.racks_left == 0)
      for (const NodeId waiting : choice.skipped)
        if (choice.missing > 0) take(choice, waiting);
    return chosen.size() < total;
  });
  return chosen;
}

}  // namespace asterism
