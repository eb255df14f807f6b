#include "services/content/unixfs/tar_stream.h"

#include <gtest/gtest.h>

#include "services/content/unixfs/test_trees.h"

namespace asterism::content::tar_stream_test {

/// A header as "type name mode mtime target", and then the content, for each member.
std::vector<std::string> members_of(BytesView tar) {
  std::vector<std::string> members;
  while (tar.at(0) != '\0') {
    const auto text = [&](size_t offset, size_t size) { return Bytes(Bytes(tar.substr(offset, size)).c_str()); };
    const auto number = [&](size_t offset, size_t size) { return std::stoull(text(offset, size), nullptr, 8); };
    uint64_t sum = 0;
    for (size_t i = 0; i < 512; ++i) sum += i >= 148 && i < 156 ? ' ' : static_cast<uint8_t>(tar[i]);
    EXPECT_EQ(number(148, 8), sum);
    const size_t size = number(124, 12);
    members.push_back(fmt::format("{} {} {:o} {} {}{}", tar[156], text(0, 100), number(100, 8), number(136, 12),
                                  text(157, 100), tar.substr(512, size)));
    tar = tar.substr(512 + (size + 511) / 512 * 512);
  }
  EXPECT_EQ(tar, Bytes(1024, '\0'));
  return members;
}

struct TarStreamTest : testing::Test, TestTrees {
  Result<Bytes> tar(const Cid& root, bool allows_climbing = false) {
    return machine.read_all(TarStream(blocks, root, {"top", {.seconds = 9}, allows_climbing}));
  }
  Cid folder(std::vector<PbLink> links) { return forged({.type = UnixfsData::Type::directory}, std::move(links)); }
};

TEST_F(TarStreamTest, HasFilesDirectoriesAndSymlinksWithTheirAttributes) {
  const Bytes large = pattern(600'001);
  const Imported own = file("mine", {.mode = 0600, .mtime = Mtime{.seconds = 77}});
  const Imported inner = directory({entry("large", file(large)), entry("own", own)});
  const Cid root = directory({entry("d", inner), entry("empty", file("")), entry("link", symlink("d/own"))}).cid;
  EXPECT_TRUE(members_of(tar(root).value()) ==
              (std::vector<std::string>{"5 top 755 9 ", "5 top/d 755 9 ", "0 top/d/large 644 9 " + large,
                                        "0 top/d/own 600 77 mine", "0 top/empty 644 9 ", "2 top/link 777 9 d/own"}));
  EXPECT_EQ(members_of(tar(own.cid).value()), std::vector<std::string>{"0 top 600 77 mine"});
}

TEST_F(TarStreamTest, HasEachEntryOfAHamt) {
  options = {.directory_links_max = 1, .hamt_fanout = 8};
  const std::vector<std::string> members = members_of(tar(directory(numbered_files(200)).cid).value());
  EXPECT_EQ(members.size(), 201u);
  EXPECT_EQ(std::count(members.begin(), members.end(), "0 top/123 644 9 123"), 1);
}

TEST_F(TarStreamTest, PutsWhatUstarCannotHoldIntoPaxRecords) {
  const std::string name(986, 'n'), to(101, 't');
  const Cid root = directory({entry(name, symlink(to))}, {.mtime = Mtime{.seconds = 1, .nanoseconds = 5}}).cid;
  const std::vector<std::string> members = members_of(tar(root).value());
  EXPECT_EQ(members.at(0), "x PaxHeader 644 0 21 mtime=1.000000005\n");
  EXPECT_EQ(members.at(2), "x PaxHeader 644 0 1001 path=top/" + name + "\n115 linkpath=" + to + "\n");

  Cid huge = blocks.add(codec::raw, Bytes(1 << 20, 'x'));
  for (uint64_t size = 1 << 20; size < uint64_t{8} << 30; size *= 2)
    huge = forged({.block_sizes = {size, size}}, {{huge}, {huge}});
  EXPECT_TRUE(machine.run(TarStream(blocks, huge, {"top"}).next())->contains("19 size=8589934592\n"));
}

TEST_F(TarStreamTest, RefusesNamesThatCouldLeaveTheTree) {
  const Cid leaf = file("x").cid;
  for (const std::string& name : std::vector<std::string>{"", ".", "..", "../x", "a/b", "/x", Bytes("a\0b", 3)})
    EXPECT_EQ(tar(folder({{leaf, name}}), true).error().code, ErrorCode::invalid_argument) << name;
  EXPECT_FALSE(tar(folder({{symlink("/").cid, "a"}, {folder({{leaf, "x"}}), "a"}})));
  EXPECT_FALSE(machine.read_all(TarStream(blocks, leaf, {".."})));

  const Cid climbing = folder({{folder({{leaf, "../x"}}), "d"}});
  EXPECT_FALSE(tar(climbing));
  EXPECT_EQ(members_of(tar(climbing, true).value()).back(), "0 top/x 644 9 x");
  EXPECT_FALSE(tar(folder({{folder({{symlink("/").cid, "../x"}}), "d"}}), true));
}

TEST_F(TarStreamTest, RefusesTreesThatAreTooLargeOrTooDeep) {
  Cid wide = folder({}), deep = wide;
  for (int level = 0; level < 40; ++level) wide = folder({{wide, "a"}, {wide, "b"}});
  EXPECT_EQ(tar(wide).error().code, ErrorCode::too_large);
  EXPECT_TRUE(blocks.reads.empty());
  for (size_t level = 0; level <= path_segments_max; ++level) deep = folder({{deep, "a"}});
  EXPECT_EQ(tar(deep).error().code, ErrorCode::too_large);
}

}  // namespace asterism::content::tar_stream_test
