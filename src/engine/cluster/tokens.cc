#include "engine/cluster/tokens.h"

#include <algorithm>
#include <cmath>
#include <limits>

#include "engine/base/assert.h"

namespace asterism {

namespace {

constexpr size_t joining_ranges_tried = 64;
constexpr int range_parts = 8;  // a range is split at an eighth, two eighths and so on
/// Each token is chosen once more when the others are there, and in rings up to this size twice more.
constexpr size_t small_ring_tokens = 1024;

/// A replication factor, and how much it counts that nodes store the same with it.
struct Factor {
  size_t replicas = 0;
  double weight = 1;
};

/// Of the whole ring.
double ring_share(int64_t after, int64_t to) {
  const uint64_t span = static_cast<uint64_t>(to) - static_cast<uint64_t>(after);
  return span == 0 ? 1 : std::ldexp(static_cast<double>(span), -64);
}

/// A part of a range, in shares of the whole ring.
struct RangePart {
  double begin = 0, size = 0;
};

/// What of a range lies in the arc. Of two such parts, the larger one.
RangePart part_in(TokenRange arc, TokenRange range) {
  const double whole = ring_share(range.after, range.to);
  if (arc.after == arc.to) return {.size = whole};
  RangePart part;
  if (arc.contains(range.after) && range.after != arc.to) part.size = std::min(whole, ring_share(range.after, arc.to));
  const double begin = arc.after == range.after ? 0 : ring_share(range.after, arc.after);
  const double size = std::min(whole - begin, ring_share(arc.after, arc.to));
  return size > part.size ? RangePart{.begin = begin, .size = size} : part;
}

/// Where the ring is after so many of its equal parts.
int64_t ring_point(size_t part, size_t parts) {
  const auto offset = static_cast<uint64_t>((static_cast<unsigned __int128>(part) << 64) / parts);
  return static_cast<int64_t>(offset + (uint64_t{1} << 63));
}

struct CoreOfMachine {
  size_t number = 0, cores = 1;  // from 0
};

/// Of the nodes whose machine's first node is among them.
std::map<NodeId, CoreOfMachine> number_cores(std::span<const NodeInfo> nodes) {
  std::map<NodeId, std::set<NodeId>> machines;
  for (const NodeInfo& node : nodes) machines[machine_of(node.id, node.place)].insert(node.id);
  std::map<NodeId, CoreOfMachine> cores;
  for (const auto& [first, all] : machines) {
    if (!all.contains(first)) continue;
    size_t number = 0;
    for (const NodeId node : all) cores[node] = {.number = number++, .cores = all.size()};
  }
  return cores;
}

/// Minimises, over all factors, the sum of the squares of what each node stores more or less than the mean. The nodes
/// are numbered from 0, the joiner last.
class TokenSearch {
 public:
  struct Token {
    int64_t value = 0;
    size_t node = 0;
    auto operator<=>(const Token&) const = default;
  };

  /// `tokens` ascend; `machines` are those of the nodes.
  TokenSearch(const Ring& ring, const TokenLimits& limits, std::vector<Token> tokens, std::vector<NodeId> machines,
              std::vector<Factor> factors)
      : ring_(ring),
        limits_(limits),
        tokens_(std::move(tokens)),
        machines_(std::move(machines)),
        factors_(std::move(factors)),
        most_holders_(std::ranges::max(factors_, {}, &Factor::replicas).replicas) {}

  size_t size() const { return tokens_.size(); }
  void insert(int64_t value) {
    const Token token{.value = value, .node = joiner()};
    tokens_.insert(std::ranges::upper_bound(tokens_, token), token);
  }
  void erase(int64_t value) { std::erase(tokens_, Token{.value = value, .node = joiner()}); }

  /// The best place for one more token in one of the most promising ranges.
  int64_t best() {
    measure();
    std::vector<std::pair<double, size_t>> ranges;
    for (size_t i = 0; i < size(); ++i)
      if (usable_part(i).size > 0) ranges.emplace_back(-promise_of(i), i);
    const std::span tried = std::span(ranges).first(std::min(ranges.size(), joining_ranges_tried));
    std::ranges::partial_sort(ranges, ranges.begin() + std::ssize(tried));
    int64_t chosen = 0;
    double least = std::numeric_limits<double>::infinity();
    for (const auto& [rank, range] : tried) {
      const auto after = static_cast<uint64_t>(tokens_[previous(range)].value);
      const RangePart usable = usable_part(range);
      for (int part = 1; part < range_parts; ++part) {
        const double share = usable.begin + usable.size / range_parts * part;
        const auto token = static_cast<int64_t>(after + static_cast<uint64_t>(std::ldexp(share, 64)));
        if (!is_free(token)) continue;
        const double cost = cost_of_split(range, share);
        if (cost >= least - 1e-12) continue;
        least = cost;
        chosen = token;
      }
    }
    return chosen;
  }

 private:
  /// The nodes that store a range, in the order of the walk. Those for a smaller factor are the first of them.
  using Holders = std::vector<size_t>;
  using Gains = std::map<std::pair<size_t, size_t>, double>;  // by the index of a factor and by node

  size_t joiner() const { return machines_.size() - 1; }
  size_t previous(size_t range) const { return (range == 0 ? size() : range) - 1; }
  double share_of(size_t range) const { return ring_share(tokens_[previous(range)].value, tokens_[range].value); }
  RangePart usable_part(size_t range) const {
    return part_in(limits_.arc, {.after = tokens_[previous(range)].value, .to = tokens_[range].value});
  }
  bool is_free(int64_t token) const {
    const bool is_own = std::ranges::binary_search(tokens_, Token{.value = token, .node = joiner()});
    return token != INT64_MIN && !is_own && !ring_.tokens().contains(token) && !limits_.reserved.contains(token);
  }

  /// Large ranges promise much, and far more those whose last holder, which a split relieves, stores much.
  double promise_of(size_t range) const {
    constexpr int load_weight = 8;
    const Holders& holders = holders_[range];
    double load = 0;
    for (size_t f = 0; f < factors_.size(); ++f)
      load += stored_[f][holders[std::min(factors_[f].replicas, holders.size()) - 1]] /
              static_cast<double>(factors_[f].replicas);
    return usable_part(range).size * std::pow(load, load_weight);
  }

  /// Makes the holders of a range those of the range before it, which that node owns.
  void step_back(Holders& holders, size_t owner) const {
    std::erase_if(holders, [&](size_t node) { return machines_[node] == machines_[owner]; });
    holders.insert(holders.begin(), owner);
    holders.resize(std::min(holders.size(), most_holders_));
  }

  void measure() {
    holders_.resize(size());
    Holders holders;
    // The first round finds the holders of the first range, from which the last range gets its own.
    for (size_t i = size(); i-- > 0;) step_back(holders, tokens_[i].node);
    stored_.assign(factors_.size(), std::vector<double>(machines_.size()));
    for (size_t i = size(); i-- > 0;) {
      step_back(holders, tokens_[i].node);
      holders_[i] = holders;
      for (size_t f = 0; f < factors_.size(); ++f)
        for (size_t k = 0; k < std::min(factors_[f].replicas, holders.size()); ++k)
          stored_[f][holders[k]] += share_of(i);
    }
  }

  void add_gains(Gains& gains, const Holders& holders, double share) const {
    for (size_t f = 0; f < factors_.size(); ++f)
      for (size_t k = 0; k < std::min(factors_[f].replicas, holders.size()); ++k) gains[{f, holders[k]}] += share;
  }

  /// How the sum changes if the joiner takes the first `share` of a range. Only the ranges just before it change too.
  double cost_of_split(size_t range, double share) const {
    Gains gains;
    Holders holders = holders_[range];
    step_back(holders, joiner());
    add_gains(gains, holders_[range], -share);
    add_gains(gains, holders, share);
    size_t at = range;
    do {
      at = previous(at);
      step_back(holders, tokens_[at].node);
      if (holders == holders_[at]) break;
      const double rest = at == range ? share_of(at) - share : share_of(at);
      add_gains(gains, holders_[at], -rest);
      add_gains(gains, holders, rest);
    } while (at != range);
    double cost = 0;
    for (const auto& [key, gain] : gains) {
      const auto [f, node] = key;
      const double mean = static_cast<double>(factors_[f].replicas) / static_cast<double>(machines_.size());
      const double before = stored_[f][node] / mean - 1, after = before + gain / mean;
      cost += factors_[f].weight * (after * after - before * before);
    }
    return cost;
  }

  const Ring& ring_;
  const TokenLimits& limits_;
  std::vector<Token> tokens_;  // of the nodes that are there, and those chosen
  const std::vector<NodeId> machines_;
  const std::vector<Factor> factors_;
  const size_t most_holders_;
  std::vector<Holders> holders_;             // by range
  std::vector<std::vector<double>> stored_;  // by the index of a factor and by node
};

/// A joiner relieves only the last holder of a range, so one that is first or second in too much of the ring stays
/// overloaded for several joins. The factors 1 and 2 prevent that, also where no keyspace has them.
std::vector<Factor> weigh(const std::vector<size_t>& in_use, size_t machines) {
  constexpr double unused_weight = 0.1;
  std::vector<Factor> factors;
  for (const size_t replicas : in_use) factors.push_back({.replicas = std::min(replicas, machines)});
  for (size_t replicas = 1; replicas <= 2 && replicas < machines; ++replicas)
    if (std::ranges::count(in_use, replicas) == 0) factors.push_back({.replicas = replicas, .weight = unused_weight});
  return factors;
}

TokenSearch begin_token_search(const Ring& ring, const NodePlace& place, const std::vector<size_t>& factors,
                               const TokenLimits& limits) {
  // Strategies that know datacenters walk each by itself.
  const bool alone = ring.machines_in(place.datacenter) == 0;
  std::map<NodeId, size_t> numbers;
  std::vector<NodeId> machines;
  for (const auto& [node, where] : ring.places()) {
    if (!alone && where.datacenter != place.datacenter) continue;
    numbers[node] = machines.size();
    machines.push_back(machine_of(node, where));
  }
  machines.push_back(place.machine);
  std::vector<TokenSearch::Token> tokens;
  for (const auto& [token, node] : ring.tokens())
    if (const auto number = numbers.find(node); number != numbers.end()) tokens.push_back({token, number->second});
  const size_t most = (alone ? ring.machines() : ring.machines_in(place.datacenter)) + (place.machine ? 0 : 1);
  return {ring, limits, std::move(tokens), std::move(machines), weigh(factors, most)};
}

}  // namespace

std::vector<std::vector<int64_t>> even_tokens(size_t nodes, size_t per_node) {
  ASSERT(nodes > 0 && per_node > 0);
  std::vector<std::vector<int64_t>> tokens(nodes);
  // INT64_MIN is no token of any key (murmur3_token).
  for (size_t i = 0; i < nodes * per_node; ++i)
    tokens[i % nodes].push_back(std::max(ring_point(i, nodes * per_node), INT64_MIN + 1));
  return tokens;
}

std::vector<std::vector<int64_t>> founding_tokens(std::span<const NodeInfo> nodes, size_t per_node) {
  struct Wish {
    int64_t point = 0;
    NodeId machine;
    size_t node = 0;
    auto operator<=>(const Wish&) const = default;
  };
  std::map<NodeId, CoreOfMachine> cores = number_cores(nodes);
  std::vector<Wish> wishes;
  for (size_t i = 0; i < nodes.size(); ++i) {
    const CoreOfMachine core = cores[nodes[i].id];
    for (size_t k = 0; k < per_node; ++k)
      wishes.push_back({.point = ring_point(core.number * per_node + k, core.cores * per_node),
                        .machine = machine_of(nodes[i].id, nodes[i].place),
                        .node = i});
  }
  std::ranges::sort(wishes);
  const std::vector<int64_t> spaced = even_tokens(1, wishes.size()).front();
  std::vector<std::vector<int64_t>> tokens(nodes.size());
  for (size_t i = 0; i < wishes.size(); ++i) tokens[wishes[i].node].push_back(spaced[i]);
  return tokens;
}

std::vector<int64_t> joining_tokens(const Ring& ring, const NodePlace& place, size_t count,
                                    const std::vector<size_t>& factors, const TokenLimits& limits) {
  TokenSearch search = begin_token_search(ring, place, factors, limits);
  std::vector<int64_t> chosen;
  while (chosen.size() < count) {
    chosen.push_back(search.best());
    search.insert(chosen.back());
  }
  for (int rounds = search.size() <= small_ring_tokens ? 2 : 1; rounds > 0; --rounds) {
    for (int64_t& token : chosen) {
      search.erase(token);
      token = search.best();
      search.insert(token);
    }
  }
  std::ranges::sort(chosen);
  return chosen;
}

static std::vector<size_t> factors_in_use(const ClusterState& cluster) {
  constexpr size_t usual_factor = 3;
  std::set<size_t> factors;
  for (const auto& [id, shard] : cluster.shards()) factors.insert(std::max(shard.replicas.size(), shard.target.size()));
  factors.erase(0);
  if (factors.empty()) return {usual_factor};
  return {factors.begin(), factors.end()};
}

JoinerTokens::JoinerTokens(const ClusterState& cluster, const MemberRequest& request)
    : ring_(cluster.target_ring()), factors_(factors_in_use(cluster)) {
  ASSERT(!cluster.nodes().empty());
  count_ = cluster.nodes().begin()->second.tokens.size();
  // Cores that come later, or beside those that replace others, must relieve their machine wherever it has its tokens.
  std::vector<NodeInfo> with_new_tokens;
  for (const auto& [node, replaces] : request.comes)
    if (!replaces) with_new_tokens.push_back(node);
  for (const auto& [node, core] : number_cores(with_new_tokens))
    arcs_[node] = {.after = ring_point(core.number, core.cores), .to = ring_point(core.number + 1, core.cores)};
  if (!cluster.change()) return;
  for (const NodeId node : cluster.change()->withdrawn)
    for (const int64_t token : cluster.change()->comes.at(node).tokens) limits_.reserved.insert(token);
}

std::vector<int64_t> JoinerTokens::choose(const NodeInfo& joiner) {
  limits_.arc = arcs_[joiner.id];
  std::vector<int64_t> tokens = joining_tokens(ring_, joiner.place, count_, factors_, limits_);
  ring_.add(joiner.id, joiner.place, tokens);
  return tokens;
}

}  // namespace asterism
