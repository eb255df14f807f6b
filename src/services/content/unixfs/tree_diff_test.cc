#include "services/content/unixfs/tree_diff.h"

#include <gtest/gtest.h>

#include "services/content/unixfs/test_trees.h"

namespace asterism::content::tree_diff_test {

struct TreeDiffTest : testing::Test, TestTrees {
  /// Each path after "+", "-" or "~".
  std::string changes(const Imported& before, const Imported& after) {
    blocks.reads.clear();
    TreeDiff diff(blocks, before.cid, after.cid);
    std::string seen;
    while (const std::optional<TreeChange> change = machine.run(diff.next()).value())
      seen += "+-~"[static_cast<size_t>(change->kind())] + change->path + " ";
    return seen;
  }
};

TEST_F(TreeDiffTest, ReportsPathsInOrderAndSkipsEqualSubtrees) {
  const Imported one = file("one"), two = file("two"), same = directory({entry("x", one)});
  const Imported before = directory(
      {entry("d", directory({entry("f", one), entry("gone", one)})), entry("kind", same), entry("same", same)});
  const Imported after = directory({entry("d", directory({entry("f", two)})), entry("kind", two),
                                    entry("new", directory({entry("x", two)})), entry("same", same)});
  EXPECT_EQ(changes(before, after), "~d/f -d/gone ~kind +new ");
  EXPECT_EQ(blocks.reads.size(), 8u);
  EXPECT_EQ(changes(after, before), "~d/f +d/gone ~kind -new ");
  EXPECT_EQ(changes(before, {before.cid.v1()}), "");
  EXPECT_TRUE(blocks.reads.empty());
  EXPECT_EQ(changes(same, directory({entry("x", two)}, {.mode = 0700})), "~ ~x ");
}

TEST_F(TreeDiffTest, ReadsOnlyTheShardsThatDiffer) {
  std::vector<UnixfsEntry> entries = numbered_files(1000);
  const Imported plain = directory(entries);
  options = {.directory_links_max = 1, .hamt_fanout = 8};
  const Imported before = directory(entries);
  entries[5] = entry("5", file("other"));
  entries[70].name = "renamed";
  const Imported after = directory(entries);
  EXPECT_EQ(changes(before, after), "~5 -70 +renamed ");
  EXPECT_LT(blocks.reads.size(), 30u);
  EXPECT_EQ(changes(plain, after), "~5 -70 +renamed ");
  options.hamt_fanout = 64;
  EXPECT_EQ(changes(directory(entries), after), "");
}

}  // namespace asterism::content::tree_diff_test
