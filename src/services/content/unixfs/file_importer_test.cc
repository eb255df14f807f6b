#include "services/content/unixfs/file_importer.h"

#include <gtest/gtest.h>

#include "engine/runtime/test_cancel.h"
#include "services/content/unixfs/test_trees.h"

namespace asterism::content::file_importer_test {

/// Checks the order of blocks, and puts the file together from the payloads.
struct PayloadSink : TestBlocks {
  Task<Status> put(Block block) override {
    const std::vector<Cid> children = links_of(block.cid.codec, block.bytes).value();
    for (const Cid& child : children) EXPECT_TRUE(find(child));
    return TestBlocks::put(std::move(block));
  }
  Task<Status> put_leaf(Block block, Payload payload) override {
    EXPECT_EQ(payload.file_offset, joined.size());
    joined += block.bytes.substr(payload.begin, payload.size);
    return put(std::move(block));
  }
  Bytes joined;
};

struct FileImporterTest : testing::Test, TestTrees {
  std::string cid_of(size_t size, FileAttributes attributes = {}) { return file(pattern(size), attributes).cid.text(); }
};

TEST_F(FileImporterTest, HasKubosCidsInBothProfiles) {
  EXPECT_EQ(cid_of(0), "QmbFMke1KXqnYyBBWxB74N4c5SBnJMVAiMNRcGu6x1AwQH");
  EXPECT_EQ(cid_of(262144), "QmPDdohMbmJheh372VbUUXsZ7PD68Xgs2oqbHSyETSmVft");
  EXPECT_EQ(cid_of(262145), "QmVV8Xo8bfqTCYSYKMoQoDNCbtzujHGfAxvJEJsm7QP6Fw");
  EXPECT_EQ(cid_of(3'500'000), "QmaKeUXjVzgW7P3qhAGfvJjJhaXjNvV9Do8axuTG2SbYgn");
  EXPECT_EQ(file(Bytes(174 * 262144 + 1, '\0')).cid.text(), "QmehMASWcBsX7VcEQqs6rpR5AHoBfKyBVEgmkJHjpPg8jq");
  options = {.cid_version = 1, .raw_leaves = true};
  EXPECT_EQ(cid_of(3'500'000), "bafybeiccoecutt5gm2ks6k6jvvdnyycymtahkotxrwrrpgsguptlua4aam");
  options = ImportOptions::of_profile("unixfs-v1-2025").value();
  EXPECT_EQ(cid_of(0), "bafkreihdwdcefgh4dqkjv67uzcmw7ojee6xedzdetojuzjevtenxquvyku");
  EXPECT_EQ(cid_of(3'500'000), "bafybeihthl3qsdcd3dbb7fx5asl3u7ogf74sfcpg5wiodjprp65wgmhjhy");
}

TEST_F(FileImporterTest, HasKubosCidsWithOtherOptions) {
  ASSERT_TRUE(options.set_chunker("size-100"));
  const FileAttributes attributes{.mode = 0640, .mtime = Mtime{1'700'000'000, 5}};
  EXPECT_EQ(cid_of(50, attributes), "Qmdncb8t4s8oGiS4MsakVSLZqHKSNfTD3BvipQGY12cf8B");
  EXPECT_EQ(cid_of(250, attributes), "QmZvbhKJrr2UG71a8bqFmbn5XWd3XcQaByLmaC1rF711MJ");
  options.file_links_max = 3;
  EXPECT_EQ(cid_of(900), "QmRNU1m8WoqFPuJqs1yVchhxnmiqnEVF35NktZ3H6FVR4E");
  EXPECT_EQ(cid_of(901), "QmP9bKyM5jEWdFGyGcicLQcJ3sa59UU7A1GRj6zRrXyQEv");
  options.inline_limit = 32;
  EXPECT_EQ(cid_of(20), "bafyaahakdieaeequaadq4fi4emvdcob7izgviw3cnfyho7ufdaka");
  options = {.cid_version = 1, .raw_leaves = true, .hash = hash_function::sha2_512, .chunk_bytes = 100};
  EXPECT_EQ(cid_of(250),
            "bafybgqe34zmip7qtoh6d6cntdewxscm4gcs3se5v3ncu6xjrklycf2dmrsutlqg2jyqc3etzn4qg2qsuzsrcgslsglzx3dphvhmpqi4mj"
            "wpfk");
  EXPECT_EQ(stat(file("one raw chunk", attributes).cid).attributes, attributes);
}

TEST_F(FileImporterTest, TakesAnyPiecesAndGivesPayloadsAndChildrenFirst) {
  sim::SeededRandom random(3);
  for (int round = 0; round < 40; ++round) {
    const size_t scale = round < 2 ? 5'000'000 : 3000;
    options = {
        .raw_leaves = round % 2 == 0, .chunk_bytes = scale / 100 + random.below(scale / 10), .file_links_max = 3};
    const Bytes bytes = pattern(round < 2 ? scale : random.below(scale));
    PayloadSink sink;
    FileImporter importer({.sink = sink, .compute = machine.compute(), .options = options});
    while (importer.size() < bytes.size())
      ASSERT_TRUE(machine.run(importer.write(BytesView(bytes).substr(importer.size(), random.below(scale / 8)))));
    const Imported root = machine.run(importer.finish()).value();
    EXPECT_TRUE(sink.joined == bytes);
    EXPECT_EQ(root.cid, file(bytes).cid);
    EXPECT_EQ(root.tsize, machine.run(sink.measure(root.cid))->bytes);
    EXPECT_EQ(root.tsize, stat(root.cid).cumulative_size());
  }
}

TEST_F(FileImporterTest, CanBeDestroyedWhileBatchesAreHashed) {
  const Bytes bytes(5 << 20, 'x');
  const Cid expected = file(bytes).cid;
  for_each_cancel_point([&](size_t point) {
    const bool was_cancelled = machine.run(cancel_at(point, FileImporter(target()).write(bytes)));
    EXPECT_EQ(file(bytes).cid, expected);
    return was_cancelled;
  });
}

TEST_F(FileImporterTest, RefusesWrongOptions) {
  const ImportOptions wrong[] = {{.cid_version = 2},    {.hash = hash_function::sha2_512},
                                 {.chunk_bytes = 0},    {.chunk_bytes = block_bytes_max},
                                 {.file_links_max = 1}, {.hamt_fanout = 24},
                                 {.inline_limit = 129}};
  for (const ImportOptions& choice : wrong) {
    options = choice;
    EXPECT_EQ(machine.run(FileImporter(target()).write("x")).error().code, ErrorCode::invalid_argument);
  }
  EXPECT_EQ(options.set_chunker("rabin-1-2-3").error().code, ErrorCode::unsupported);
  for (const char* chunker : {"size-", "size-1k", "size--1", "100"}) EXPECT_FALSE(options.set_chunker(chunker));
  EXPECT_FALSE(ImportOptions::of_profile("unixfs"));
}

}  // namespace asterism::content::file_importer_test
