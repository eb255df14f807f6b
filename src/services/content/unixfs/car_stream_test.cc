#include "services/content/unixfs/car_stream.h"

#include <gtest/gtest.h>

#include "services/content/ipld/car.h"
#include "services/content/unixfs/test_trees.h"

namespace asterism::content::car_stream_test {

struct CarStreamTest : testing::Test, TestTrees {
  CarStreamTest() { options = {.raw_leaves = true, .chunk_bytes = 1, .file_links_max = 2}; }

  /// Raw blocks as their bytes and others as "*", and then the code of an error.
  std::string exported(const Cid& root, const std::string& path, CarOptions choices) {
    CarStream stream(blocks, resolve(root, path).value(), choices);
    CarDecoder decoder;
    std::string seen;
    while (true) {
      const Result<Bytes> piece = machine.run(stream.next());
      if (!piece) return seen + " " + to_string(piece.error().code);
      if (piece->empty()) break;
      for (BytesView rest = *piece; !rest.empty();) {
        const std::optional<Block> block = decoder.take(rest).value();
        if (!block) continue;
        EXPECT_TRUE(block->cid.hash.verify(block->bytes));
        seen += block->cid.codec == codec::raw ? block->bytes : "*";
      }
    }
    EXPECT_TRUE(decoder.finish());
    EXPECT_EQ(decoder.roots(), std::vector{resolve(root, path)->cid});
    return seen;
  }

  std::string range(const Cid& root, std::string_view bytes, bool duplicates = false) {
    return exported(root, "", {DagScope::entity, EntityBytes::parse(bytes).value(), duplicates});
  }
};

TEST_F(CarStreamTest, WritesThePathAndThenTheScope) {
  const Cid root = directory({entry("d", directory({entry("f", file("abab")), entry("g", file("c"))}))}).cid;
  EXPECT_EQ(exported(root, "d", {}), "****abc");
  EXPECT_EQ(exported(root, "d", {.duplicates = true}), "****ab*abc");
  EXPECT_EQ(exported(root, "d", {.scope = DagScope::entity}), "**");
  EXPECT_EQ(exported(root, "d/f", {.scope = DagScope::entity}), "****ab");
  EXPECT_EQ(exported(root, "d/f", {.scope = DagScope::block}), "***");
}

TEST_F(CarStreamTest, WritesOnlyTheBlocksOfARange) {
  const Cid root = file("abcd").cid;
  EXPECT_EQ(range(root, "0:0"), "**a");
  EXPECT_EQ(range(root, "1:-2"), "**b*c");
  EXPECT_EQ(range(root, "-1:*"), "**d");
  EXPECT_EQ(range(root, "-9223372036854775808:9223372036854775807"), "**ab*cd");
  for (const char* outside : {"4:*", "3:-3", "-9:-8"}) EXPECT_EQ(range(root, outside), "*");
  for (const char* wrong : {"", "1", "2:1", "-1:-2", "*:1", "1:2:3"}) EXPECT_FALSE(EntityBytes::parse(wrong)) << wrong;
}

TEST_F(CarStreamTest, CompletesARepeatedNodeThatTheRangeCutsAtFirst) {
  const Cid root = file("abab").cid;
  EXPECT_EQ(range(root, "1:2"), "**ba");
  EXPECT_EQ(range(root, "1:2", true), "**b*a");
}

TEST_F(CarStreamTest, WritesTheShardsOfADirectoryButNotItsEntries) {
  const std::vector<UnixfsEntry> entries = numbered_files(10);
  options = {.directory_links_max = 1, .hamt_fanout = 8};
  blocks.writes.clear();
  const Cid root = directory(entries).cid;
  EXPECT_GT(blocks.writes.size(), 1u);
  EXPECT_EQ(range(root, "0:0"), std::string(blocks.writes.size(), '*'));
}

TEST_F(CarStreamTest, FailsAfterTheBlocksBeforeAMissingOne) {
  const Cid root = file("abcd").cid;
  blocks.blocks.erase(Cid::of(codec::raw, "c").hash);
  EXPECT_EQ(exported(root, "", {}), "**ab* not_found");
  EXPECT_EQ(range(root, "3:*", true), "**d");
  blocks.blocks.erase(root.hash);
  EXPECT_FALSE(machine.run(CarStream(blocks, {.cid = root}).next()));
}

TEST_F(CarStreamTest, LeavesOutInlineBlocksButFollowsTheirLinks) {
  const Imported leaf = file("a");
  options.inline_limit = 100;
  EXPECT_EQ(exported(directory({entry("f", leaf), entry("g", file("b"))}).cid, "", {}), "a");
  EXPECT_EQ(exported(file("b").cid, "", {}), "");
}

TEST_F(CarStreamTest, RefusesToUnfoldAHugeFileAtOnce) {
  const Cid root = directory({{"f", doubled_file(50)}}).cid;
  for (const DagScope scope : {DagScope::entity, DagScope::all}) {
    EXPECT_EQ(exported(root, "f", {.scope = scope, .duplicates = true}), " too_large");
    EXPECT_EQ(exported(root, "f", {.scope = scope}), std::string(51, '*') + "x");
  }
}

}  // namespace asterism::content::car_stream_test
