// One node of a Kademlia network as a step machine: answers and time in, queries and results out. Pure.
#pragma once

#include <map>
#include <span>
#include <utility>

#include "engine/overlay/routing_table.h"
#include "engine/ports/random.h"

namespace asterism::overlay {

/// After each call the owner takes output(), sends its queries, and calls tick() at next_tick().
class Kademlia {
 public:
  static constexpr Duration query_limit = 2s, refresh_every = 1min;
  static constexpr size_t parallel_queries = 3, queries_of_a_lookup_max = 200, pings_max = 32;

  using LookupId = uint64_t;
  struct Query {
    uint32_t id = 0;  // random
    Locator to;
    Key target;
    LookupId lookup = 0;  // 0: a ping
  };
  struct Found {
    LookupId lookup = 0;
    std::vector<Contact> nearest;  // that answered, nearest first
    uint32_t queries = 0, hops = 0;
  };
  struct Output {
    std::vector<Query> queries;
    std::vector<Found> found;  // also of the look-ups that keep the table fresh
  };

  Kademlia(Key own, Random& random, size_t k = bucket_size) : own_(own), k_(k), random_(random), table_(own, k) {}

  /// Joins through these nodes, which are asked again whenever the table has fewer than k contacts.
  void join(std::vector<Locator> seeds, Instant now);
  /// The caller bounds the number of its look-ups.
  LookupId find(const Key& target, Instant now);
  /// A query has arrived. Its sender enters the table only after it has answered a ping.
  void queried_by(const Contact& sender, Instant now);
  /// Returns the query's look-up, or nothing if no such query was sent to that locator.
  std::optional<LookupId> answered(uint32_t query, const Contact& sender, std::span<const Contact> nearer, Instant now);
  void tick(Instant now);

  // For protocols with connections. An owner that ends each query itself, and never joins, needs no tick().

  /// A node has proved its key in a handshake.
  void met(const Contact& contact, Instant now) { table_.answered(contact, now); }
  /// A query has failed.
  void unanswered(uint32_t query, Instant now);

  Instant next_tick() const;
  Output output() { return std::exchange(output_, {}); }
  const Key& key() const { return own_; }
  const RoutingTable& table() const { return table_; }

 private:
  struct Candidate {
    enum class State : uint8_t { fresh, asked, answered, failed };
    Contact contact;
    uint32_t hops = 1;
    State state = State::fresh;
  };
  struct Lookup {
    Key target;
    std::vector<Candidate> candidates{};  // nearest first
    uint32_t waiting = 0, queries = 0;
  };
  struct Pending {
    Contact to;  // a seed has this node's own key
    LookupId lookup = 0;
    uint32_t hops = 1;
    Instant deadline;
  };

  void ask(const Contact& to, LookupId id, uint32_t hops, Instant now);
  Candidate* consider(Lookup& lookup, const Contact& contact, uint32_t hops) const;
  void end_query(const Pending& query, const Contact* sender, std::span<const Contact> nearer, Instant now);
  void advance(LookupId id, Instant now);
  void refresh(Instant now);
  Key random_key_in(size_t bucket);

  Key own_;
  size_t k_;
  Random& random_;
  RoutingTable table_;
  std::vector<Locator> seeds_;
  std::map<LookupId, Lookup> lookups_;
  std::map<uint32_t, Pending> pending_;
  LookupId last_lookup_ = 0, joining_ = 0;
  size_t pings_ = 0;
  Instant refresh_at_ = Instant::never();
  Duration rejoin_after_ = 2s;
  Output output_;
};

}  // namespace asterism::overlay
