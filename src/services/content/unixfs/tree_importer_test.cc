#include "services/content/unixfs/tree_importer.h"

#include <gtest/gtest.h>

#include "services/content/unixfs/test_trees.h"

namespace asterism::content::tree_importer_test {

struct TreeImporterTest : testing::Test, TestTrees {
  /// Empty files whose names have 210 bytes, but for the first.
  Imported long_names(size_t count, size_t first_name_bytes) {
    const Imported empty = file("");
    std::vector<UnixfsEntry> entries;
    for (size_t i = 0; i < count; ++i) {
      entries.push_back(entry(fmt::format("żółć-{:04}", i), empty));
      entries.back().name.resize(i == 0 ? first_name_bytes : 210, 'x');
    }
    return directory(std::move(entries));
  }

  /// The paths of the directories, each with a semicolon.
  std::string finish(TreeImporter& tree) {
    std::string paths;
    while (const std::optional<UnixfsEntry> done = machine.run(tree.next_directory()).value())
      paths += done->name + ";";
    return paths;
  }

  std::string sample_tree(TreeOptions choices, std::string_view directories) {
    TreeImporter tree(target(), choices);
    EXPECT_TRUE(tree.add_file("top/a/b/żółć", file("deep")));
    EXPECT_TRUE(tree.add_file("top/nothing", file("")));
    EXPECT_TRUE(tree.add_directory("top/empty/"));
    EXPECT_TRUE(tree.add_file("/top/link", symlink("a/b")));
    EXPECT_TRUE(tree.add_directory("top"));
    EXPECT_TRUE(tree.add_file("top/./a.txt", file("hello world")));
    EXPECT_EQ(finish(tree), directories);
    EXPECT_EQ(tree.roots().size(), 1u);
    return tree.roots().at(0).cid.text();
  }
};

TEST_F(TreeImporterTest, HasKubosCidsForPathsInAnyOrder) {
  EXPECT_EQ(sample_tree({}, "top/a/b;top/a;top/empty;top;"), "QmbUV12A1wwvWZU2snBsgaGbgMmc1pidhYgLbdHrYEfogg");
  EXPECT_EQ(sample_tree({.wraps = true}, "top/a/b;top/a;top/empty;top;;"),
            "QmXbu41j9dhaBjUUHCGmAtEAE5MoMByebRSrUvfFUyiGzJ");
  EXPECT_EQ(sample_tree({.keeps_empty_directories = false}, "top/a/b;top/a;top;"),
            "QmSeCCGLrN8FRtVkyQPPPVKsHoJySfZUcuXzJfkk1giPsb");
  options = ImportOptions::of_profile("unixfs-v1-2025").value();
  EXPECT_EQ(sample_tree({}, "top/a/b;top/a;top/empty;top;"),
            "bafybeihrjcpdxe2et6rhnwsuzcgy67seetyqb77mpxv3hmjl4d3fz44fou");
}

TEST_F(TreeImporterTest, ShardsOneByteAboveTheThresholdAsKuboDoes) {
  const Cid plain = long_names(1075, 54).cid, sharded = long_names(1075, 55).cid;
  EXPECT_EQ(plain.text(), "QmWU98BxdK6UZF1x1tfM4LVWGjSPKkZjo7YU1TtEC2vJeT");
  EXPECT_EQ(sharded.text(), "QmfUafPs5UZPZRkpGQHhZEJMUub2P3uAqbDvADv5RHgxMn");
  EXPECT_FALSE(stat(plain).fanout);
  EXPECT_EQ(stat(sharded).fanout, 256u);

  options = ImportOptions::of_profile("unixfs-v1-2025").value();
  const Cid full = long_names(1024, 206).cid;
  EXPECT_EQ(stat(full).block_bytes, options.hamt_threshold_bytes);
  EXPECT_EQ(full.text(), "bafybeia2wmq6s2toc2d34xoz5jc4gt2vy7aj4bgnmo6gzhu67562xbgxri");
  EXPECT_EQ(long_names(1024, 207).cid.text(), "bafybeifdlq7qgiw4qh72c7ykx4uo3vztvzs3gvgg7zt7shyhjcyqm5deny");

  options = {.directory_links_max = 10, .hamt_fanout = 8};
  EXPECT_EQ(long_names(100, 210).cid.text(), "QmSMyK1RbWV5FFohh5FPuqB82H5bUxzUfVrtb7AzEkHnyL");
}

TEST_F(TreeImporterTest, LetsOnlyRootsShareAName) {
  const Imported one = file("one"), two = file("two");
  TreeImporter tree(target());
  for (const Imported& content : {one, two}) {
    EXPECT_TRUE(tree.add_directory("d"));
    EXPECT_TRUE(tree.add_file("d/x", content));
    EXPECT_TRUE(tree.add_file("", one));
  }
  EXPECT_EQ(tree.add_file("d/x", one).error().code, ErrorCode::already_exists);
  EXPECT_EQ(tree.add_directory("d/x").error().code, ErrorCode::already_exists);
  EXPECT_EQ(tree.add_file("d/x/y", one).error().code, ErrorCode::invalid_argument);
  EXPECT_EQ(finish(tree), "d;d;");
  const UnixfsEntry nameless = entry(one.cid.text(), one);
  EXPECT_EQ(tree.roots(), (std::vector{nameless, nameless, entry("d", directory({entry("x", one)})),
                                       entry("d", directory({entry("x", two)}))}));
}

TEST_F(TreeImporterTest, BoundsWhatItHolds) {
  TreeImporter tree(target());
  const std::string name(path_bytes_max, 'x');
  const Imported empty = file("");
  for (size_t i = 0; i < TreeImporter::names_bytes_max / name.size(); ++i) ASSERT_TRUE(tree.add_file(name, empty));
  EXPECT_EQ(tree.add_file("x", empty).error().code, ErrorCode::too_large);
}

TEST_F(TreeImporterTest, RefusesWrongEntriesOfADirectory) {
  const Imported empty = file("");
  const auto code_of = [&](std::vector<UnixfsEntry> entries) {
    return machine.run(import_directory(target(), std::move(entries))).error().code;
  };
  EXPECT_EQ(code_of({entry("a", empty), entry("b", empty), entry("a", empty)}), ErrorCode::already_exists);
  EXPECT_EQ(code_of({entry("a/b", empty)}), ErrorCode::invalid_argument);
  EXPECT_EQ(code_of({entry(std::string(block_bytes_max, 'x'), empty)}), ErrorCode::too_large);
}

}  // namespace asterism::content::tree_importer_test
