// Which tokens a node gets that joins.
#include <algorithm>
#include <cmath>
#include <limits>
#include <span>

#include "cluster/ring.h"

namespace asterism {

namespace {

constexpr size_t joining_ranges_tried = 64;
constexpr size_t tokens_improved = 256;  // rings beyond it are left as the first pass made them
constexpr int range_parts = 8;           // a range is split at an eighth, two eighths and so on

/// Of the whole ring.
double ring_share(int64_t after, int64_t to) {
  const uint64_t span = static_cast<uint64_t>(to) - static_cast<uint64_t>(after);
  return span == 0 ? 1 : std::ldexp(static_cast<double>(span), -64);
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
  TokenSearch(const Ring& ring, std::vector<Token> tokens, std::vector<NodeId> machines, std::vector<size_t> factors)
      : ring_(ring),
        tokens_(std::move(tokens)),
        machines_(std::move(machines)),
        factors_(std::move(factors)),
        most_holders_(std::ranges::max(factors_)) {}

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
    for (size_t i = 0; i < size(); ++i) ranges.emplace_back(-promise_of(i), i);
    const std::span tried = std::span(ranges).first(std::min(ranges.size(), joining_ranges_tried));
    std::ranges::partial_sort(ranges, ranges.begin() + std::ssize(tried));
    int64_t chosen = 0;
    double least = std::numeric_limits<double>::infinity();
    for (const auto& [rank, range] : tried) {
      const auto after = static_cast<uint64_t>(tokens_[previous(range)].value);
      for (int part = 1; part < range_parts; ++part) {
        const double share = share_of(range) / range_parts * part;
        const auto token = static_cast<int64_t>(after + static_cast<uint64_t>(std::ldexp(share, 64)));
        if (token == std::numeric_limits<int64_t>::min() || ring_.tokens().contains(token)) continue;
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

  /// Large ranges promise much, and far more those whose last holder, which a split relieves, stores much.
  double promise_of(size_t range) const {
    constexpr int load_weight = 8;
    const Holders& holders = holders_[range];
    double load = 0;
    for (size_t f = 0; f < factors_.size(); ++f)
      load += stored_[f][holders[std::min(factors_[f], holders.size()) - 1]] / static_cast<double>(factors_[f]);
    return share_of(range) * std::pow(load, load_weight);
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
        for (size_t k = 0; k < std::min(factors_[f], holders.size()); ++k) stored_[f][holders[k]] += share_of(i);
    }
  }

  void add_gains(Gains& gains, const Holders& holders, double share) const {
    for (size_t f = 0; f < factors_.size(); ++f)
      for (size_t k = 0; k < std::min(factors_[f], holders.size()); ++k) gains[{f, holders[k]}] += share;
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
      const double mean = static_cast<double>(factors_[f]) / static_cast<double>(machines_.size());
      cost += std::pow((stored_[f][node] + gain) / mean - 1, 2) - std::pow(stored_[f][node] / mean - 1, 2);
    }
    return cost;
  }

  const Ring& ring_;
  std::vector<Token> tokens_;  // of the nodes that are there, and those chosen
  const std::vector<NodeId> machines_;
  const std::vector<size_t> factors_;
  const size_t most_holders_;
  std::vector<Holders> holders_;             // by range
  std::vector<std::vector<double>> stored_;  // by the index of a factor and by node
};

TokenSearch begin_token_search(const Ring& ring, const NodePlace& place, std::vector<size_t> factors) {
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
  // While every machine stores everything, these factors do not say which tokens are good for later ones.
  if (std::ranges::all_of(factors, [&](size_t factor) { return factor >= most; }))
    for (size_t factor = 1; factor < most; ++factor) factors.push_back(factor);
  for (size_t& factor : factors) factor = std::min(factor, most);
  return {ring, std::move(tokens), std::move(machines), std::move(factors)};
}

}  // namespace

std::vector<int64_t> joining_tokens(const Ring& ring, const NodePlace& place, size_t count,
                                    const std::vector<size_t>& factors) {
  TokenSearch search = begin_token_search(ring, place, factors);
  std::vector<int64_t> chosen;
  while (chosen.size() < count) {
    chosen.push_back(search.best());
    search.insert(chosen.back());
  }
  if (search.size() <= tokens_improved) {
    for (int64_t& token : chosen) {
      search.erase(token);
      token = search.best();
      search.insert(token);
    }
  }
  std::ranges::sort(chosen);
  return chosen;
}

}  // namespace asterism
