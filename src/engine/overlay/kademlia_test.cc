#include "engine/overlay/kademlia.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <deque>
#include <iostream>

#include "engine/runtime/sim/simulation.h"

namespace asterism::overlay {
namespace {

Contact numbered(uint64_t top, uint32_t place) { return {Key{{top}}, Locator(std::to_string(place))}; }

TEST(RoutingTable, AFullBucketTakesANewcomerOnlyForAContactThatFailed) {
  RoutingTable table(Key{});
  for (uint32_t i = 0; i <= bucket_size; ++i) table.answered(numbered(~uint64_t{i}, i), {});
  EXPECT_EQ(table.size(), bucket_size);
  const Contact newcomer = numbered(~uint64_t{50}, 50);
  EXPECT_FALSE(table.to_check(newcomer, {}));
  EXPECT_NE(table.to_check(newcomer, Instant() + 16min).value_or(newcomer).key, newcomer.key);
  table.failed(numbered(~uint64_t{3}, 3));
  EXPECT_EQ(table.nearest(Key{}, 20).size(), bucket_size - 1);
  table.answered(newcomer, {});
  EXPECT_EQ(table.nearest(newcomer.key, 1)[0].key, newcomer.key);
  EXPECT_EQ(table.size(), bucket_size);
}

TEST(RoutingTable, OneLocatorHasOneKeyAndCannotTakeAnothers) {
  RoutingTable table(Key{});
  for (uint64_t key = 1; key < 100; ++key) table.answered(numbered(key << 56, 7), {});
  EXPECT_EQ(table.size(), 1);
  table.answered(numbered(uint64_t{99} << 56, 8), {});
  EXPECT_EQ(table.nearest(Key{}, 8)[0].at.bytes(), "7");
}

TEST(Kademlia, AnAnswerCountsOnlyFromTheNodeThatWasAsked) {
  sim::SeededRandom random(1);
  Kademlia node(Key{{1}}, random);
  EXPECT_EQ(node.next_tick(), Instant::never());
  node.join({Locator("5")}, {});
  const uint32_t query = node.output().queries.at(0).id;
  EXPECT_FALSE(node.answered(query, numbered(9, 6), {}, {}));
  EXPECT_FALSE(node.answered(query + 1, numbered(9, 5), {}, {}));
  EXPECT_EQ(node.table().size(), 0);
  EXPECT_TRUE(node.answered(query, numbered(9, 5), {}, {}));
  EXPECT_EQ(node.output().found.at(0).nearest.size(), 1);
}

/// Nodes on simulated time. A message takes 10 to 100 ms, and one in a hundred is lost.
class Crowd {
 public:
  struct Totals {
    uint64_t lookups = 0, found_nearest = 0, found_of_eight = 0, hops = 0, queries = 0;
  };

  void add() {
    const auto place = static_cast<uint32_t>(nodes_.size());
    const Key key = random_key();
    nodes_.push_back({std::make_unique<Kademlia>(key, random_), {key, locator(place)}});
    if (!alive_.empty()) nodes_[place].core->join({locator(some_node()), locator(some_node())}, simulation.now());
    alive_.push_back(place);
    flush(place);
  }
  void remove_one() {
    std::swap(alive_[random_.below(alive_.size())], alive_.back());
    nodes_[alive_.back()].core.reset();
    alive_.pop_back();
  }
  /// No node comes or goes meanwhile.
  Totals measure(size_t lookups) {
    for (const uint32_t place : alive_) keys_.push_back(nodes_[place].contact.key);
    std::ranges::sort(keys_);
    for (size_t i = 0; i < lookups; ++i) {
      const uint32_t place = some_node();
      const Key target = random_key();
      measured_[{place, nodes_[place].core->find(target, simulation.now())}] = target;
      flush(place);
    }
    EXPECT_TRUE(simulation.run_until([&] { return measured_.empty(); }, 2min));
    return totals_;
  }
  size_t table_bytes() const {
    size_t bytes = 0;
    for (const uint32_t place : alive_) bytes += nodes_[place].core->table().memory_bytes();
    return bytes / alive_.size();
  }

  sim::Simulation simulation{1};
  uint64_t messages = 0;

 private:
  struct Node {
    std::unique_ptr<Kademlia> core;
    Contact contact;
    Instant tick_at = Instant::never();
  };

  static Locator locator(uint32_t place) { return Locator({reinterpret_cast<const char*>(&place), sizeof place}); }
  Key random_key() { return {{random_.next(), random_.next(), random_.next() << 32}}; }
  uint32_t some_node() { return alive_[random_.below(alive_.size())]; }

  template <class Arrive>
  void send(uint32_t to, Arrive arrive) {
    ++messages;
    if (random_.chance(0.01)) return;
    simulation.after(Duration(random_.between(10'000'000, 100'000'000)), [this, to, then = std::move(arrive)] {
      if (!nodes_[to].core) return;
      then(*nodes_[to].core);
      flush(to);
    });
  }
  void flush(uint32_t place) {
    Node& node = nodes_[place];
    const Kademlia::Output output = node.core->output();
    for (const Kademlia::Query& query : output.queries) {
      const auto to = load_little_endian<uint32_t>(query.to.bytes().data());
      send(to, [this, place, to, query](Kademlia& asked) {
        auto nearer = query.lookup == 0 ? std::vector<Contact>() : asked.table().nearest(query.target, bucket_size);
        send(place, [this, to, id = query.id, told = std::move(nearer)](Kademlia& asker) {
          asker.answered(id, nodes_[to].contact, told, simulation.now());
        });
        asked.queried_by(nodes_[place].contact, simulation.now());
      });
    }
    for (const Kademlia::Found& found : output.found)
      if (const auto measured = measured_.extract({place, found.lookup})) judge(found, measured.mapped(), place);
    if (const Instant at = node.core->next_tick(); at < node.tick_at) {
      node.tick_at = at;
      simulation.at(at, [this, place, at] {
        if (!nodes_[place].core || nodes_[place].tick_at != at) return;
        nodes_[place].tick_at = Instant::never();
        nodes_[place].core->tick(at);
        flush(place);
      });
    }
  }
  void judge(const Kademlia::Found& found, const Key& target, uint32_t asker) {
    // The nearest keys share a prefix with the target, so they lie around it in the order of keys.
    const auto middle = std::ranges::lower_bound(keys_, target);
    std::vector<Key> nearest(middle - std::min<ptrdiff_t>(100, middle - keys_.begin()),
                             middle + std::min<ptrdiff_t>(100, keys_.end() - middle));
    std::erase(nearest, nodes_[asker].contact.key);
    std::ranges::partial_sort(nearest, nearest.begin() + bucket_size, {}, [&](const Key& key) { return key ^ target; });
    ++totals_.lookups;
    totals_.found_nearest += !found.nearest.empty() && found.nearest[0].key == nearest[0];
    for (size_t i = 0; i < bucket_size; ++i)
      totals_.found_of_eight += std::ranges::count(found.nearest, nearest[i], &Contact::key);
    totals_.hops += found.hops;
    totals_.queries += found.queries;
  }

  sim::SeededRandom random_{2};
  std::deque<Node> nodes_;
  std::vector<uint32_t> alive_;
  std::vector<Key> keys_;
  std::map<std::pair<uint32_t, Kademlia::LookupId>, Key> measured_;
  Totals totals_;
};

/// Nodes join for five minutes. In the next five a tenth of them vanish, and as many new ones join.
TEST(Kademlia, LookupsFindTheNearestNodesUnderChurn) {
  const char* chosen = std::getenv("ASTERISM_DHT_NODES");
  const int64_t size = chosen != nullptr ? std::atoll(chosen) : 10'000;
  Crowd crowd;
  for (int64_t i = 0; i < size; ++i) {
    crowd.add();
    crowd.simulation.run_for(i < 20 ? 1s : Duration(5min) / size);
  }
  for (int64_t i = 0; i < size / 10; ++i) {
    crowd.remove_one();
    crowd.add();
    crowd.simulation.run_for(Duration(5min) / (size / 10));
  }
  const Crowd::Totals totals = crowd.measure(1000);
  const auto mean = [&](uint64_t sum) { return static_cast<double>(sum) / static_cast<double>(totals.lookups); };
  std::cout << fmt::format(
      "{} nodes: {:.1f} % of look-ups find the nearest node, and {:.2f} of the 8 nearest; {:.2f} hops, "
      "{:.1f} queries; {} messages and {} bytes of table for a node\n",
      size, 100 * mean(totals.found_nearest), mean(totals.found_of_eight), mean(totals.hops), mean(totals.queries),
      crowd.messages / size, crowd.table_bytes());
  EXPECT_GE(mean(totals.found_nearest), 0.96);
  EXPECT_GE(mean(totals.found_of_eight), 7.3);
  EXPECT_LE(mean(totals.hops), std::bit_width(static_cast<uint64_t>(size)) / 2.0);
  EXPECT_LE(mean(totals.queries), 40);
  EXPECT_LE(crowd.table_bytes(), 16 << 10);
}

}  // namespace
}  // namespace asterism::overlay
