#include "services/content/unixfs/file_stream.h"

#include <gtest/gtest.h>

#include "services/content/unixfs/test_trees.h"

namespace asterism::content::file_stream_test {

struct FileStreamTest : testing::Test, TestTrees {
  Result<Bytes> read(const Cid& root, FileRange range = {}) {
    return machine.read_all(FileStream(blocks, stat(root), range));
  }
};

TEST_F(FileStreamTest, ReadsAnyRangeFromTheBlocksThatItNeeds) {
  sim::SeededRandom random(1);
  const Bytes bytes = pattern(2701);
  for (const bool raw_leaves : {false, true}) {
    options = {.raw_leaves = raw_leaves, .chunk_bytes = 100, .file_links_max = 3};
    const Cid root = file(bytes).cid;
    EXPECT_EQ(read(root).value(), bytes);
    for (int round = 0; round < 200; ++round) {
      const FileRange range{.offset = random.below(3000), .size = random.below(1000)};
      EXPECT_EQ(read(root, range).value(), bytes.substr(std::min(range.offset, bytes.size()), range.size));
    }
    blocks.reads.clear();
    blocks.expected = {root};
    ASSERT_TRUE(read(root, {.offset = 1300, .size = 100}));
    EXPECT_EQ(blocks.reads.size(), 5u);
    EXPECT_EQ(blocks.reads, blocks.expected);
  }
}

TEST_F(FileStreamTest, JoinsSmallLeavesIntoPieces) {
  options.chunk_bytes = 1024;
  FileStream stream(blocks, stat(file(pattern(100'000)).cid));
  EXPECT_EQ(stream.size(), 100'000u);
  EXPECT_EQ(machine.run(stream.next())->size(), PieceStream::piece_bytes_min);
}

TEST_F(FileStreamTest, ReadsTheBytesOfAnInnerNodeBeforeThoseOfItsLinks) {
  const Cid root = forged({.data = "head ", .block_sizes = {4}}, {{file("tail").cid}});
  EXPECT_EQ(read(root).value(), "head tail");
  EXPECT_EQ(read(root, {.offset = 3, .size = 4}).value(), "d ta");
}

TEST_F(FileStreamTest, ChecksDeclaredSizesAndKinds) {
  const Cid leaf = file("four").cid, link = symlink("four").cid;
  for (const Cid& root : {forged({.block_sizes = {3}}, {{leaf}}), forged({.block_sizes = {5}}, {{leaf}}),
                          forged({.block_sizes = {4}}, {{link}})})
    EXPECT_EQ(read(root).error().code, ErrorCode::corrupt);
  for (const Cid& root : {forged({}, {{leaf}}), forged({.file_size = 5, .block_sizes = {4}}, {{leaf}}),
                          forged({.block_sizes = {UINT64_MAX, 5}}, {{leaf}, {leaf}})})
    EXPECT_EQ(machine.run(stat_unixfs(blocks, root)).error().code, ErrorCode::corrupt);
  EXPECT_EQ(read(directory({}).cid).error().message, "this dag node is a directory");
  EXPECT_EQ(read(link).error().code, ErrorCode::invalid_argument);
}

TEST_F(FileStreamTest, RefusesAHugeFileButNotARangeOfIt) {
  const Cid root = doubled_file(50);
  EXPECT_EQ(read(root).error().code, ErrorCode::too_large);
  EXPECT_EQ(blocks.reads.size(), 1u);
  EXPECT_EQ(read(root, {.offset = uint64_t{1} << 49, .size = 3}).value(), "xxx");
}

TEST_F(FileStreamTest, BoundsDepthAndBlocksWithoutBytes) {
  const Cid byte = blocks.add(codec::raw, "x");
  Cid chain = byte;
  for (uint32_t level = 0; level < FileWalk::levels_max; ++level) chain = forged({.block_sizes = {1}}, {{chain}});
  EXPECT_EQ(read(chain).value(), "x");
  EXPECT_EQ(read(forged({.block_sizes = {1}}, {{chain}})).error().code, ErrorCode::too_large);

  const Cid padded = forged({.block_sizes = {1}}, {{byte, std::string(1 << 20, ' ')}});
  const Cid root = forged({.block_sizes = std::vector<uint64_t>(100, 1)}, std::vector<PbLink>(100, {padded}));
  EXPECT_EQ(read(root).error().code, ErrorCode::too_large);
}

TEST_F(FileStreamTest, LetsOthersRunThoughItsSourceNeverWaits) {
  struct Unused final : Ready {
    void run() override {}
  } at_end;
  sim::Simulation simulation(1);
  Executor executor(simulation.add_machine({}).clock());
  FileStream stream(blocks, stat(doubled_file(16)));
  blocks.reads.clear();
  Task<Result<Bytes>> task = stream.next();
  task.start(executor, at_end);
  EXPECT_FALSE(task.done());
  EXPECT_LT(blocks.reads.size(), 1000u);
}

}  // namespace asterism::content::file_stream_test
