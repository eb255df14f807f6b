#include "services/log/transactions/aborted_index.h"

#include <gtest/gtest.h>

#include "engine/runtime/sim/seeded_random.h"

namespace asterism::log {
namespace aborted_index_test {

using Found = std::multiset<std::pair<int64_t, uint64_t>>;

// Pages are applied late, out of order and twice, as those of concurrent aborts and of several leaders are.
TEST(AbortedIndex, FindsWhatAListOfAllFinds) {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    sim::SeededRandom random(seed);
    AbortedIndex index;
    std::map<int64_t, uint64_t> open;
    std::map<uint64_t, std::pair<int64_t, uint64_t>> all;  // by marker
    std::map<uint64_t, Bytes> entries;
    std::vector<Bytes> proposed;
    uint64_t start = 0;
    for (uint64_t offset = 0; offset < 10'000; ++offset) {
      const auto producer = static_cast<int64_t>(random.chance(0.002) ? 9 : random.below(4));
      if (!open.try_emplace(producer, offset).second) {
        index.add(producer, open[producer], offset);
        all[offset] = {producer, open[producer]};
        open.erase(producer);
      }
      uint64_t stable = offset + 1;
      for (const auto& [id, first] : open) stable = std::min(stable, first);
      if (index.fills_page()) {
        ByteWriter out(proposed.emplace_back());
        index.encode_page(stable, out);
      }
      if (!proposed.empty() && random.chance(0.2)) {
        entries[offset] = proposed[random.below(proposed.size())];
        ASSERT_TRUE(index.add_page(group::LogIndex{offset}, entries[offset]));
        if (random.chance(0.3)) proposed.clear();
      }
      if (random.chance(0.0005)) index.forget_before(start += random.below(offset - start + 1));
    }
    Bytes snapshot;
    ByteWriter out(snapshot);
    index.encode(out);
    EXPECT_LT(snapshot.size(), 3'000u);
    ByteReader in(snapshot);
    ASSERT_TRUE((index = {}).decode(in));

    for (int i = 0; i < 200; ++i) {
      const uint64_t from = random.between(start, 10'000), to = from + random.between(1, 1'500);
      std::vector<kafka::AbortedTransaction> listed;
      for (const auto& page : index.find(from, to, listed))
        ASSERT_TRUE(AbortedIndex::find_in(page, entries.at(page.index.value), from, to, listed));
      Found found, expected;
      for (const auto& each : listed) found.emplace(each.producer_id, each.first_offset);
      for (auto each = all.lower_bound(from); each != all.end(); ++each)
        if (each->second.second < to) expected.insert(each->second);
      ASSERT_EQ(found, expected) << "seed " << seed << ", from " << from << " to " << to;
    }
  }
}

}  // namespace aborted_index_test
}  // namespace asterism::log
