// Seeded commands, whose replies are compared with those of simple models.
#include <gtest/gtest.h>

#include <deque>
#include <set>

#include "engine/runtime/sim/seeded_random.h"
#include "services/keys/commands/test_databases.h"

namespace asterism::keys::models_test {

using Texts = std::vector<std::string>;

class RedisModel : public testing::Test {
 protected:
  static std::string list_of(const Texts& texts) { return fmt::format("[{}]", fmt::join(texts, " ")); }

  /// The half-open range that two of Redis's indexes mean. Negative ones count from the end.
  static std::pair<int64_t, int64_t> range_of(int64_t first, int64_t last, int64_t size) {
    first = std::clamp<int64_t>(first < 0 ? first + size : first, 0, size);
    return {first, std::clamp<int64_t>((last < 0 ? last + size : last) + 1, first, size)};
  }
  template <class Items>
  static Texts slice(const Items& items, int64_t first, int64_t last) {
    const auto [from, to] = range_of(first, last, std::ssize(items));
    return {items.begin() + from, items.begin() + to};
  }

  /// A command's words are joined by spaces.
  template <class Reply, class... Words>
  void expect(const Reply& reply, const Words&... words) {
    expect_line(fmt::to_string(reply), {fmt::to_string(words)...});
  }
  void expect_line(const std::string& reply, const Texts& words) {
    const std::string line = fmt::to_string(fmt::join(words, " "));
    if (!HasFailure()) EXPECT_EQ(run_(line), reply) << line;
  }
  void expect_no_records_after(BytesView line) {
    run_(line);
    run_.tidy();
    EXPECT_EQ(run_.records(), 0);
  }
  /// Long enough that a few hundred of them fill several pages.
  std::string any_member(uint64_t among) { return fmt::format("{:m<40}", random_.below(among)); }

  TestDatabases run_;
  sim::SeededRandom random_{1};
};

class RedisSortedSetModel : public RedisModel {
 protected:
  /// In the order of their ranks.
  Texts members(const std::function<bool(const std::string&, int64_t)>& fits) const {
    std::set<std::pair<int64_t, std::string>> ordered;
    for (const auto& [member, score] : scores_)
      if (fits(member, score)) ordered.emplace(score, member);
    Texts texts;
    for (const auto& [score, member] : ordered) texts.push_back(member);
    return texts;
  }
  Texts all() const {
    return members([](const std::string&, int64_t) { return true; });
  }
  void add(int64_t score) {
    const std::string member = any_member(400);
    expect(int{scores_.insert_or_assign(member, score).second}, "zadd z", score, member);
  }
  size_t erase(const Texts& gone) {
    for (const std::string& member : gone) scores_.erase(member);
    return gone.size();
  }
  /// `by` is "score" or "lex".
  void check_range(Texts inside, const std::string& by, const std::string& low, const std::string& high) {
    const int64_t offset = random_.between(0, 5), count = random_.between(1, 30);
    expect(inside.size(), by == "lex" ? "zlexcount z" : "zcount z", low, high);
    expect(list_of(slice(inside, offset, offset + count - 1)), "zrange z", low, high, "by" + by, "limit", offset,
           count);
    std::ranges::reverse(inside);
    expect(list_of(slice(inside, offset, -1)), "zrevrangeby" + by, "z", high, low, "limit", offset, -1);
    if (random_.chance(0.03)) expect(erase(inside), "zremrangeby" + by, "z", low, high);
  }

  std::map<std::string, int64_t> scores_;
};

TEST_F(RedisSortedSetModel, RangesOfScoresAndRanks) {
  for (int step = 0; step < 400; ++step) {
    for (int added = 0; added < 4; ++added) add(random_.between(-20, 20));
    const int64_t low = random_.between(-22, 22), high = low + random_.between(-2, 12);
    const bool has_low = random_.chance(0.5), has_high = random_.chance(0.5);
    const auto fits = [&](const std::string&, int64_t score) {
      return (has_low ? score >= low : score > low) && (has_high ? score <= high : score < high);
    };
    check_range(members(fits), "score", (has_low ? "" : "(") + std::to_string(low),
                (has_high ? "" : "(") + std::to_string(high));

    const Texts ranked = all();
    const int64_t first = random_.between(-300, 300), last = first + random_.between(-2, 20);
    expect(list_of(slice(ranked, first, last)), "zrange z", first, last);
    expect(list_of(slice(Texts(ranked.rbegin(), ranked.rend()), first, last)), "zrevrange z", first, last);
    const uint64_t rank = random_.below(ranked.size());
    expect(rank, "zrank z", ranked[rank]);
    expect(scores_[ranked[rank]] -= 3, "zincrby z -3", ranked[rank]);
    if (random_.chance(0.05)) expect(erase(slice(all(), first, last)), "zremrangebyrank z", first, last);
  }
  expect_no_records_after("zremrangebyrank z 0 -1");
}

TEST_F(RedisSortedSetModel, RangesOfNames) {
  for (int step = 0; step < 300; ++step) {
    for (int added = 0; added < 4; ++added) add(0);
    // A bound may be a member, or only the beginning of some.
    const std::string low = any_member(400).substr(0, random_.chance(0.5) ? 2 : 40), high = any_member(400);
    const bool has_low = random_.chance(0.5), has_high = random_.chance(0.5);
    const auto fits = [&](const std::string& member, int64_t) {
      return (has_low ? member >= low : member > low) && (has_high ? member <= high : member < high);
    };
    check_range(members(fits), "lex", (has_low ? "[" : "(") + low, (has_high ? "[" : "(") + high);
  }
  expect_no_records_after("zremrangebylex z - +");
}

TEST_F(RedisModel, AListIsEditedInItsMiddle) {
  std::deque<std::string> list;
  for (int step = 0; step < 600; ++step) {
    const std::string element = any_member(30), other = any_member(30);
    list.push_front(element);
    list.push_back(other);
    expect(list.size() - 1, "lpush l", element);
    expect(list.size(), "rpush l", other);
    const auto pivot = std::ranges::find(list, other);
    expect(pivot - list.begin(), "lpos l", other);
    list.insert(pivot + 1, element);
    expect(list.size(), "linsert l after", other, element);
    const uint64_t index = random_.below(list.size());
    expect("OK", "lset l", index, list[index] = any_member(30));
    if (random_.chance(0.3)) {
      int removed = 0;
      for (int64_t at = std::ssize(list) - 1; at >= 0 && removed < 3; --at) {
        if (list[static_cast<size_t>(at)] != element) continue;
        list.erase(list.begin() + at);
        ++removed;
      }
      expect(removed, "lrem l -3", element);
    }
    const int64_t first = random_.between(-500, 500), last = first + random_.between(-2, 40);
    expect(list_of(slice(list, first, last)), "lrange l", first, last);
  }
  expect("OK", "ltrim l 100 -100");
  expect(list_of(slice(list, 100, -100)), "lrange l 0 -1");
  expect_no_records_after("ltrim l 1 0");
}

TEST_F(RedisModel, BitsAreCountedAndFoundAcrossTheChunksOfAString) {
  constexpr int64_t chunk_bits = 16 << 13, bits = 4 * chunk_bits;
  const auto near_a_border = [&] {
    return std::clamp<int64_t>(random_.between(0, 4) * chunk_bits + random_.between(-40, 40), 0, bits - 1);
  };
  std::set<int64_t> ones;
  expect(0, "setbit b", bits - 1, 0);
  for (int step = 0; step < 300; ++step) {
    const int64_t at = std::min(near_a_border(), bits - 13), value = random_.between(0, 8191);
    int64_t before = 0;
    for (int64_t bit = 0; bit < 13; ++bit) {
      before = 2 * before + static_cast<int64_t>(ones.erase(at + bit));
      if ((value >> (12 - bit) & 1) != 0) ones.insert(at + bit);
    }
    expect(fmt::format("[{}]", before), "bitfield b set u13", at, value);

    const auto [first, last] = std::minmax({near_a_border(), near_a_border()});
    const auto from = ones.lower_bound(first), to = ones.upper_bound(last);
    expect(std::distance(from, to), "bitcount b", first, last - bits, "bit");
    expect(std::distance(ones.lower_bound(first / 8 * 8), ones.upper_bound(last | 7)), "bitcount b", first / 8,
           last / 8);
    expect(from == to ? -1 : *from, "bitpos b 1", first, last, "bit");
    int64_t zero = first;
    while (ones.contains(zero)) ++zero;
    expect(zero > last ? -1 : zero, "bitpos b 0", first, last, "bit");
  }
  expect(bits / 8, "bitop not inverse b");
  expect(bits - std::ssize(ones), "bitcount inverse");
  expect(bits / 8, "bitop xor all b inverse");
  expect(bits, "bitpos all 0");
  expect_no_records_after("del b inverse all");
}

class RedisGroupModel : public RedisModel {
 protected:
  struct Pending {
    std::string consumer;
    uint64_t delivered_ms = 0, deliveries = 1;
  };

  void read(const std::string& consumer) {
    Texts entries;
    for (auto id = ids_.upper_bound(delivered_); id != ids_.end() && entries.size() < 3; ++id) {
      entries.push_back(fmt::format("[{0}-0 [n {0}]]", *id));
      delivered_ = *id;
      pending_[*id] = {.consumer = consumer, .delivered_ms = run_.now_ms};
    }
    expect(entries.empty() ? "nil" : "[[s " + list_of(entries) + "]]", "xreadgroup group g", consumer,
           "count 3 streams s >");
  }
  void claim(const std::string& consumer, uint64_t id, uint64_t idle_ms) {
    if (!ids_.contains(id)) pending_.erase(id);
    const auto found = pending_.find(id);
    const bool moves = found != pending_.end() && run_.now_ms - found->second.delivered_ms >= idle_ms;
    if (moves)
      found->second = {.consumer = consumer, .delivered_ms = run_.now_ms, .deliveries = found->second.deliveries + 1};
    expect(moves ? fmt::format("[[{0}-0 [n {0}]]]", id) : "[]", "xclaim s g", consumer, idle_ms, id);
  }
  /// Of all consumers if `consumer` is empty.
  void check_pending(const std::string& consumer, uint64_t from, uint64_t idle_ms) {
    Texts rows;
    for (const auto& [id, entry] : pending_) {
      const uint64_t idle = run_.now_ms - entry.delivered_ms;
      if (id >= from && idle >= idle_ms && rows.size() < 20 && (consumer.empty() || entry.consumer == consumer))
        rows.push_back(fmt::format("[{}-0 {} {} {}]", id, entry.consumer, idle, entry.deliveries));
    }
    expect(list_of(rows), "xpending s g idle", idle_ms, from, "+ 20", consumer);
  }

  std::set<uint64_t> ids_;
  std::map<uint64_t, Pending> pending_;
  uint64_t delivered_ = 0;
};

TEST_F(RedisGroupModel, PendingEntriesFollowReadsClaimsAndAcknowledgements) {
  expect("OK", "xgroup create s g 0 mkstream");
  for (uint64_t id = 1; id <= 800; ++id, run_.now_ms += random_.below(10)) {
    const std::string consumer(1 + random_.below(3), 'c');
    const auto any_id = [&] { return 1 + random_.below(id); };
    ids_.insert(id);
    expect(fmt::format("{}-0", id), "xadd s", id, "n", id);
    if (random_.chance(0.4)) read(consumer);
    claim(consumer, any_id(), random_.below(500));
    if (const uint64_t done = any_id(); random_.chance(0.3)) expect(pending_.erase(done), "xack s g", done);
    if (const uint64_t gone = any_id(); random_.chance(0.2)) expect(ids_.erase(gone), "xdel s", gone);
    if (random_.chance(0.01))
      expect(std::erase_if(ids_, [&](uint64_t each) { return each < id / 4; }), "xtrim s minid", id / 4);
    if (random_.chance(0.01))
      expect(std::erase_if(pending_, [&](const auto& each) { return each.second.consumer == consumer; }),
             "xgroup delconsumer s g", consumer);
    const uint64_t from = any_id();
    check_pending(random_.chance(0.5) ? consumer : "", from, random_.below(300));
    expect(ids_.size(), "xlen s");
  }
  expect_no_records_after("del s");
}

TEST_F(RedisModel, TidyingRemovesExactlyTheExpiredKeysWhereverTheyWereMoved) {
  constexpr uint64_t never = UINT64_MAX;
  std::array<std::map<uint64_t, uint64_t>, 2> expiries;  // of databases 0 and 1, by key
  for (int step = 0; step < 3000; ++step) {
    std::map<uint64_t, uint64_t>& own = expiries[0];
    const uint64_t key = random_.below(60), other = random_.below(60), choice = random_.below(100);
    // Time passes in whole seconds, so no key is within the delay of tidying.
    const uint64_t at = run_.now_ms + 1000 * random_.below(8) + 1;
    if (choice < 45) {
      expect("OK", "set", key, "v pxat", own[key] = at);
    } else if (choice < 55) {
      expect(int{own.contains(key) && std::exchange(own[key], never) != never}, "persist", key);
    } else if (choice < 70 && own.contains(key)) {
      const uint64_t expiry = own.extract(key).mapped();
      own[other] = expiry;
      expect("OK", "rename", key, other);
    } else if (choice < 85) {
      const bool moves = own.contains(key) && !expiries[1].contains(key);
      if (moves) expiries[1].insert(own.extract(key));
      expect(int{moves}, "move", key, 1);
    } else if (choice < 90) {
      std::swap(expiries[0], expiries[1]);
      expect("OK", "swapdb 0 1");
    } else if (choice < 92) {
      own.clear();
      expect("OK", "flushdb");
    } else {
      run_.now_ms += 1000;
      run_.tidy();
      for (size_t number = 0; number < expiries.size(); ++number) {
        std::erase_if(expiries[number], [&](const auto& each) { return each.second < run_.now_ms; });
        const auto expires = [](const auto& each) { return each.second != never; };
        ASSERT_EQ(run_.head.databases[number].keys, expiries[number].size());
        ASSERT_EQ(run_.head.databases[number].expiring, std::ranges::count_if(expiries[number], expires));
      }
    }
  }
  expect_no_records_after("flushall");
}

}  // namespace asterism::keys::models_test
