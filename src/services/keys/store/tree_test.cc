#include "services/keys/store/tree.h"

#include <gtest/gtest.h>

#include <deque>
#include <thread>

#include "engine/runtime/sim/seeded_random.h"

namespace asterism::keys {
namespace {

/// A tree that is saved and loaded again between the steps of a test, as between commands.
struct SavedTree {
  Tree& reopen() {
    Bytes saved;
    EXPECT_TRUE(tree->save(saved));
    EXPECT_TRUE(draft->apply_to(map));
    draft.emplace(map);
    tree.emplace(*draft, counter);
    EXPECT_TRUE(tree->load(saved));
    return *tree;
  }

  InMemoryMap map;
  uint64_t counter = 0;
  std::optional<Draft> draft{map};
  std::optional<Tree> tree{std::in_place, *draft, counter};
};

Bytes random_text(Random& random) {
  const size_t padding = random.chance(0.02) ? 3000 : random.chance(0.2) ? 300 : 0;
  return std::to_string(random.below(2000)) + Bytes(padding, 'x');
}

TEST(KeyTree, AnOrderedTreeAgreesWithAMap) {
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    sim::SeededRandom random(seed);
    SavedTree saved;
    std::map<Bytes, Bytes> model;
    for (int step = 0; step < 3000; ++step) {
      Tree& tree = random.chance(0.2) ? saved.reopen() : *saved.tree;
      const Bytes key = random_text(random), value = random_text(random);
      if (random.chance(step < 2000 ? 0.8 : 0.2))
        ASSERT_EQ(*tree.put(key, value), model.insert_or_assign(key, value).second);
      else
        ASSERT_EQ(*tree.remove(key), model.erase(key) == 1);
      const Bytes asked = random_text(random);
      ASSERT_EQ(*tree.get(asked), model.contains(asked) ? std::optional(model[asked]) : std::nullopt);
      ASSERT_EQ(*tree.rank_of(asked), std::distance(model.begin(), model.lower_bound(asked)));
    }
    const std::vector<Tree::Item> items = *saved.reopen().gather(0, model.size(), Tree::Direction::backward);
    auto expected = model.rbegin();
    for (const Tree::Item& item : items) {
      ASSERT_EQ(std::tie(item.key, item.value), std::tie(expected->first, expected->second));
      ++expected;
    }
    ASSERT_TRUE(saved.tree->erase(0, model.size()));
    EXPECT_EQ(saved.reopen().size(), 0);
    EXPECT_EQ(saved.map.size(), 0);
  }
}

TEST(KeyTree, AListAgreesWithADeque) {
  sim::SeededRandom random(1);
  SavedTree saved;
  std::deque<Bytes> model;
  for (int step = 0; step < 8000; ++step) {
    Tree& tree = random.chance(0.2) ? saved.reopen() : *saved.tree;
    const uint64_t places[] = {0, model.size(), random.below(model.size() + 1)};
    const uint64_t rank = places[random.below(3)];
    const auto at = model.begin() + static_cast<ptrdiff_t>(rank);
    const Bytes value = random_text(random);
    if (rank == model.size() || random.chance(0.85)) {
      ASSERT_TRUE(tree.insert(rank, value));
      model.insert(at, value);
    } else if (random.chance(0.8)) {
      ASSERT_EQ(tree.at(rank)->value, std::exchange(*at, value));
      ASSERT_TRUE(tree.replace(rank, value));
    } else {
      const uint64_t count = std::min(model.size() - rank, random.below(40));
      ASSERT_TRUE(tree.erase(rank, rank + count));
      model.erase(at, at + static_cast<ptrdiff_t>(count));
    }
    ASSERT_EQ(tree.size(), model.size());
  }
  EXPECT_TRUE(std::ranges::equal(*saved.reopen().gather(0, model.size()), model, {}, &Tree::Item::value));
}

TEST(KeyTree, KeptPagesChangeNoStoredByte) {
  const auto stored_after_changes = [](bool keeps_pages) {
    sim::SeededRandom random(1);
    SavedTree saved;
    Bytes root;
    for (int step = 0; step < 3000; ++step) {
      const Bytes key = random_text(random), value = random_text(random);
      EXPECT_TRUE(random.chance(0.7) ? saved.tree->put(key, value) : saved.tree->remove(key));
      const bool is_dropped = step > 0 && random.chance(0.1);
      if (!is_dropped) {
        root.clear();
        EXPECT_TRUE(saved.tree->save(root));
        EXPECT_TRUE(saved.draft->apply_to(saved.map));
      }
      if (!keeps_pages) std::jthread([&] { saved.tree.reset(); });
      saved.draft.emplace(saved.map);
      EXPECT_TRUE(saved.tree.emplace(*saved.draft, saved.counter).load(root));
    }
    EXPECT_TRUE(saved.map.scan("", "\xff", [&](BytesView key, BytesView value) {
      root.append(key).append(value);
      return true;
    }));
    return root;
  };
  EXPECT_TRUE(stored_after_changes(true) == stored_after_changes(false));
}

TEST(KeyTree, ARankAmongManyCostsAFewPages) {
  SavedTree saved;
  for (uint64_t number = 0; number < 200'000; ++number)
    ASSERT_TRUE(saved.tree->put(fmt::format("{:08}", number * 7919 % 200'000), "v"));
  Tree& tree = saved.reopen();
  EXPECT_EQ(*tree.rank_of("00123456"), 123'456);
  EXPECT_EQ(tree.at(54'321)->key, "00054321");
  EXPECT_LT(saved.draft->budget.work(), 300);
}

TEST(KeyTree, AMissingPageIsAnError) {
  SavedTree saved;
  for (int number = 0; number < 1000; ++number) ASSERT_TRUE(saved.tree->insert(0, "element"));
  Tree& tree = saved.reopen();
  saved.map = {};
  EXPECT_EQ(tree.at(500).error().code, ErrorCode::corrupt);
}

TEST(KeyDraft, AScanSeesItsChangesAmongTheStoredKeys) {
  InMemoryMap map;
  ASSERT_TRUE(map.apply(std::vector<OrderedMap::Change>{{"b", "old"}, {"d", "old"}, {"f", "old"}}));
  Draft draft(map);
  for (const char* key : {"a", "d", "g", "z"}) ASSERT_TRUE(draft.put(key, "new"));
  ASSERT_TRUE(draft.put("b", std::nullopt));
  std::string seen;
  ASSERT_TRUE(draft.scan("a", "h", [&](BytesView key, BytesView value) {
    seen += fmt::format("{}={} ", key, value);
    return true;
  }));
  EXPECT_EQ(seen, "a=new d=new f=old g=new ");
}

}  // namespace
}  // namespace asterism::keys
