#include "services/content/unixfs/resolve.h"

#include <gtest/gtest.h>

#include "services/content/ipld/codecs.h"
#include "services/content/unixfs/listing.h"
#include "services/content/unixfs/test_trees.h"

namespace asterism::content::resolve_test {

struct ResolveTest : testing::Test, TestTrees {
  Result<std::map<std::string, Cid>> list(const Cid& root) {
    DirectoryListing listing(blocks, stat(root));
    std::map<std::string, Cid> all;
    while (true) {
      TRY(const std::vector<UnixfsEntry> batch, machine.run(listing.next()));
      if (batch.empty()) return all;
      for (const UnixfsEntry& found : batch) EXPECT_TRUE(all.emplace(found.name, found.cid).second);
    }
  }

  Cid shard(std::vector<PbLink> links) {
    return forged({.type = UnixfsData::Type::shard, .hash_type = hamt_hash_type, .fanout = 256}, std::move(links));
  }
};

TEST(ContentPath, HasSeveralForms) {
  for (const char* text : {"/ipfs/bafkqaaa/a/b", "bafkqaaa/a//b/", "ipfs://bafkqaaa/a/./c/../b"})
    EXPECT_EQ(ContentPath::parse(text).value().text(), "/ipfs/bafkqaaa/a/b");
  EXPECT_TRUE(ContentPath::parse("/ipld/bafkqaaa")->is_data_model);
  for (const char* text : {"", "/", "/ipfs", "/ipfs/wrong", "/ipns/bafkqaaa", "a/b", "ipfs://", "/ipfs/bafkqaaa/.."})
    EXPECT_EQ(ContentPath::parse(text).error().code, ErrorCode::invalid_argument) << text;
  std::string deep = "bafkqaaa";
  for (size_t i = 0; i < path_segments_max; ++i) deep += "/a";
  EXPECT_EQ(ContentPath::parse(deep).error().code, ErrorCode::too_large);
}

TEST_F(ResolveTest, CrossesDirectoriesAndLinksAndEndsWithinABlock) {
  const Imported leaf = file("leaf");
  const Cid inner = directory({entry("leaf", leaf)}).cid;
  const Node value = Node::map({{"list", Node::list({Node::integer(7), Node::link(inner)})}});
  for (const uint64_t number : {codec::dag_cbor, codec::dag_json}) {
    const Cid document = blocks.add(number, encode_node(number, value).value());
    const Cid root = directory({{"doc", document}}).cid;
    const ResolvedPath through = resolve(root, "doc/list/1/leaf").value();
    EXPECT_EQ(through.cid, leaf.cid);
    EXPECT_TRUE(through.remainder.empty());
    EXPECT_EQ(through.roots, (std::vector{root, document, document, inner, leaf.cid}));
    EXPECT_EQ(through.passed, (std::vector{root, document, inner}));

    const ResolvedPath within = resolve(root, "doc/list/0").value();
    EXPECT_EQ(within.remainder, (std::vector<std::string>{"list", "0"}));
    EXPECT_EQ(within.passed, std::vector{root});
    EXPECT_EQ(machine.run(load_value(blocks, within))->as_integer(), 7);
    EXPECT_EQ(resolve(root, "doc/list/2").error().message, "no link named \"2\" under " + document.text());
  }
  const ContentPath fields = ContentPath::parse("/ipld/" + inner.text() + "/Links/0/Hash").value();
  EXPECT_EQ(machine.run(resolve_path(blocks, fields))->cid, leaf.cid);
}

TEST_F(ResolveTest, TellsAMissingLinkFromAMissingBlock) {
  const Imported leaf = file("leaf");
  const Cid root = directory({entry("leaf", leaf)}).cid;
  EXPECT_TRUE(is_missing_link(resolve(root, "other").error()));
  EXPECT_TRUE(is_missing_link(resolve(root, "leaf/below").error()));
  blocks.blocks.erase(leaf.cid.hash);
  EXPECT_TRUE(resolve(root, "leaf"));
  EXPECT_FALSE(is_missing_link(resolve(root, "leaf/below").error()));
}

TEST_F(ResolveTest, FollowsDagPbWithoutUnixfsButDoesNotStatIt) {
  const Cid leaf = file("leaf").cid;
  const Cid root = blocks.add(codec::dag_pb, encode_dag_pb({.links = {{leaf, "leaf"}}}));
  EXPECT_EQ(resolve(root, "leaf")->cid, leaf);
  EXPECT_EQ(machine.run(stat_unixfs(blocks, root)).error().code, ErrorCode::unsupported);
}

TEST_F(ResolveTest, FindsAndListsEachEntryOfAHamt) {
  const std::vector<UnixfsEntry> entries = numbered_files(600);
  for (const size_t fanout : {8, 256, 1024}) {
    options = {.directory_links_max = 1, .hamt_fanout = fanout};
    const Cid root = directory(entries).cid;
    const std::map<std::string, Cid> listed = list(root).value();
    EXPECT_EQ(listed.size(), entries.size());
    for (const UnixfsEntry& wanted : entries) {
      EXPECT_EQ(listed.at(wanted.name), wanted.cid);
      blocks.reads.clear();
      const ResolvedPath found = resolve(root, wanted.name).value();
      EXPECT_EQ(found.cid, wanted.cid);
      EXPECT_EQ(found.passed, blocks.reads);
      EXPECT_LE(blocks.reads.size(), 8u);
    }
    EXPECT_TRUE(is_missing_link(resolve(root, "600").error()));
  }
}

TEST_F(ResolveTest, RefusesShardsThatAreRepeatedEmptyOrTooDeep) {
  const Cid leaf = file("leaf").cid;
  const uint64_t hash = hamt_hash("name");
  const std::string home = bucket_label(hash >> 56, 256);
  const Cid below = shard({{leaf, bucket_label(hash >> 48 & 255, 256) + "name"}});
  EXPECT_EQ(list(shard({{below, home}}))->at("name"), leaf);
  Cid deep = below;
  for (int level = 0; level < 9; ++level) deep = shard({{deep, "00"}});
  for (const Cid& root : {shard({{below, home}, {below, "FF"}}), shard({{below, home}, {below, home}}),
                          shard({{shard({}), "00"}}), shard({{leaf, "00"}}), shard({{below, "0"}}), deep})
    EXPECT_EQ(list(root).error().code, ErrorCode::corrupt);
  EXPECT_EQ(list(leaf).error().code, ErrorCode::invalid_argument);
}

}  // namespace asterism::content::resolve_test
