#include "services/files/names.h"

#include <gtest/gtest.h>

namespace asterism {
namespace names_test {

using Caller = Names::Caller;

Caller administrator(int64_t now = 1) { return {.user = "root", .groups = {}, .administrator = true, .now = {now}}; }
Caller user(const std::string& name, int64_t now = 1) {
  return {.user = name, .groups = {"staff"}, .administrator = false, .now = {now}};
}

template <class T>
ErrorCode code_of(const Result<T>& result) {
  EXPECT_FALSE(result);
  return result ? ErrorCode::internal : result.error().code;
}

Content pieces(const std::vector<Names::Piece>& pieces) {
  Content content;
  for (const Names::Piece& piece : pieces) content.append({.bytes = piece.bytes, .piece = piece.id});
  return content;
}

class NamesTest : public testing::Test {
 protected:
  void make_directory(const std::string& path, uint16_t mode = 0755) {
    const Status made = names.make_directory(administrator(), path, mode, false);
    ASSERT_TRUE(made) << made.error().to_string();
  }
  void make_file(const std::string& path, const Names::Content& content = {}) {
    const auto made = names.make_file(administrator(), path, 0644, content);
    ASSERT_TRUE(made) << made.error().to_string();
  }

  InMemoryMap map;
  Names names{map};
};

TEST_F(NamesTest, TheRootIsThereAndStays) {
  const auto root = names.find(user("ann"), "/");
  ASSERT_TRUE(root);
  EXPECT_EQ(root->kind, Names::Kind::directory);
  EXPECT_EQ(root->mode, 0755);
  EXPECT_EQ(code_of(names.remove(administrator(), "/", true)), ErrorCode::invalid_argument);
  EXPECT_EQ(code_of(names.rename(administrator(), "/", "/a", true)), ErrorCode::invalid_argument);
  ASSERT_TRUE(names.set_mode(administrator(), "/", 0700));
  EXPECT_EQ(code_of(names.find(user("ann"), "/a")), ErrorCode::unauthorized);
}

TEST_F(NamesTest, PathsAreCheckedAndNamedInErrors) {
  for (const std::string path : {"", "a", "//", "/a/", "/a//b", "/.", "/a/..", "/\xff"})
    EXPECT_EQ(code_of(names.find(administrator(), path)), ErrorCode::invalid_argument) << path;
  EXPECT_EQ(code_of(names.find(administrator(), std::string("/a\0b", 4))), ErrorCode::invalid_argument);
  const auto missing = names.find(administrator(), "/no/such");
  EXPECT_EQ(code_of(missing), ErrorCode::not_found);
  EXPECT_TRUE(missing.error().message.contains("/no/such")) << missing.error().message;
}

TEST_F(NamesTest, LimitsHoldExactly) {
  make_file("/" + std::string(Names::name_bytes_max, 'n'));
  EXPECT_EQ(code_of(names.make_file(administrator(), "/" + std::string(Names::name_bytes_max + 1, 'n'), 0644, {})),
            ErrorCode::too_large);

  std::string deep;
  for (size_t i = 0; i < Names::depth_max; ++i) deep += "/d";
  EXPECT_TRUE(names.make_directory(administrator(), deep, 0755, true));
  EXPECT_EQ(code_of(names.make_directory(administrator(), deep + "/d", 0755, true)), ErrorCode::too_large);

  std::string long_path;
  while (long_path.size() <= Names::path_bytes_max) long_path += "/" + std::string(200, 'p');
  EXPECT_EQ(code_of(names.find(administrator(), long_path)), ErrorCode::too_large);
  EXPECT_EQ(code_of(names.find(administrator(), long_path.substr(0, Names::path_bytes_max))), ErrorCode::not_found);

  make_file("/small", Content::of(Bytes(Names::data_bytes_max, 's')));
  EXPECT_EQ(code_of(names.write(administrator(), "/small", Content::of(Bytes(Names::data_bytes_max + 1, 's')))),
            ErrorCode::too_large);
  EXPECT_EQ(code_of(names.list(administrator(), "/", "", Names::page_entries_max + 1)), ErrorCode::too_large);

  for (size_t i = 1; i < Names::links_max; ++i)
    ASSERT_TRUE(names.link(administrator(), "/small", fmt::format("/{}", i)));
  EXPECT_EQ(code_of(names.link(administrator(), "/small", "/0")), ErrorCode::too_large);
}

TEST_F(NamesTest, ListsInPages) {
  make_directory("/d");
  for (const char* name : {"c", "a", "e", "b", "d"}) make_file(std::string("/d/") + name);
  make_directory("/e");
  make_file("/e/other");
  std::string seen;
  std::string after;
  for (bool more = true; more;) {
    const auto page = names.list(administrator(), "/d", after, 2);
    ASSERT_TRUE(page);
    ASSERT_FALSE(page->entries.empty());
    for (const auto& [name, entry] : page->entries) seen += name;
    after = page->entries.back().first;
    more = page->more;
    seen += more ? "|" : ".";
  }
  EXPECT_EQ(seen, "ab|cd|e.");
  EXPECT_EQ(code_of(names.list(administrator(), "/d/a", "", 2)), ErrorCode::invalid_argument);
}

TEST_F(NamesTest, ARenamedDirectoryKeepsWhatItHolds) {
  make_directory("/from");
  make_directory("/from/below");
  make_file("/from/below/file", Content::of("text"));
  make_directory("/to");
  const auto before = names.find(administrator(), "/from");
  const size_t records = map.size();
  ASSERT_TRUE(names.rename(administrator(9), "/from", "/to/there", false));
  EXPECT_EQ(map.size(), records);
  EXPECT_EQ(names.read(administrator(), "/to/there/below/file")->data(), "text");
  EXPECT_EQ(code_of(names.find(administrator(), "/from")), ErrorCode::not_found);
  const auto after = names.find(administrator(), "/to/there");
  EXPECT_EQ(after->id, before->id);
  EXPECT_EQ(after->modified, before->modified);
  EXPECT_EQ(after->changed, WallTime{9});
  EXPECT_EQ(names.find(administrator(), "/to")->modified, WallTime{9});
}

TEST_F(NamesTest, NothingIsRenamedIntoItself) {
  make_directory("/a");
  make_directory("/a/b");
  for (const std::string to : {"/a/c", "/a/b", "/a/b/c", "/a/x/y"})
    EXPECT_EQ(code_of(names.rename(administrator(), "/a", to, true)), ErrorCode::invalid_argument) << to;
  EXPECT_TRUE(names.rename(administrator(), "/a", "/a", true));
  EXPECT_TRUE(names.find(administrator(), "/a/b"));
}

TEST_F(NamesTest, ModesAreAskedForEachStep) {
  make_directory("/user", 0755);
  make_directory("/user/ann", 0750);
  ASSERT_TRUE(names.set_owner(administrator(), "/user/ann", "ann", "staff"));
  const Caller stranger{.user = "eve", .groups = {}, .administrator = false, .now = {1}};

  const auto made = names.make_file(user("ann", 5), "/user/ann/notes", 0640, Content::of("x"));
  ASSERT_TRUE(made);
  EXPECT_EQ(made->owner, "ann");
  EXPECT_EQ(made->group, "staff");
  EXPECT_EQ(made->modified, WallTime{5});

  EXPECT_TRUE(names.read(user("bob"), "/user/ann/notes"));
  EXPECT_EQ(code_of(names.write(user("bob"), "/user/ann/notes", {})), ErrorCode::unauthorized);
  EXPECT_EQ(code_of(names.remove(user("bob"), "/user/ann/notes", false)), ErrorCode::unauthorized);
  EXPECT_EQ(code_of(names.make_directory(user("bob"), "/user/bob", 0755, false)), ErrorCode::unauthorized);
  EXPECT_EQ(code_of(names.find(stranger, "/user/ann/notes")), ErrorCode::unauthorized);
  EXPECT_EQ(code_of(names.list(stranger, "/user/ann", "", 1)), ErrorCode::unauthorized);
  EXPECT_TRUE(names.check_access(user("bob"), "/user/ann/notes", 4));
  EXPECT_EQ(code_of(names.check_access(user("bob"), "/user/ann/notes", 6)), ErrorCode::unauthorized);

  EXPECT_EQ(code_of(names.set_mode(user("bob"), "/user/ann/notes", 0666)), ErrorCode::unauthorized);
  EXPECT_EQ(code_of(names.set_owner(user("ann"), "/user/ann/notes", "bob", "")), ErrorCode::unauthorized);
  EXPECT_EQ(code_of(names.set_owner(user("ann"), "/user/ann/notes", "", "wheel")), ErrorCode::unauthorized);
  EXPECT_TRUE(names.set_mode(user("ann"), "/user/ann/notes", 0600));
  EXPECT_EQ(code_of(names.read(user("bob"), "/user/ann/notes")), ErrorCode::unauthorized);
}

TEST_F(NamesTest, InAStickyDirectoryOnlyOwnersRemoveAndRename) {
  make_directory("/tmp", 01777);
  ASSERT_TRUE(names.make_file(user("ann"), "/tmp/ann", 0666, {}));
  ASSERT_TRUE(names.make_file(user("bob"), "/tmp/bob", 0666, {}));
  EXPECT_EQ(code_of(names.remove(user("bob"), "/tmp/ann", false)), ErrorCode::unauthorized);
  EXPECT_EQ(code_of(names.rename(user("bob"), "/tmp/ann", "/tmp/c", false)), ErrorCode::unauthorized);
  EXPECT_EQ(code_of(names.rename(user("bob"), "/tmp/bob", "/tmp/ann", true)), ErrorCode::unauthorized);
  EXPECT_TRUE(names.rename(user("ann"), "/tmp/ann", "/tmp/c", false));
}

TEST_F(NamesTest, WithheldBitsCountOnlyInStickyDirectoriesAndToListTheRoot) {
  ASSERT_TRUE(names.set_mode(administrator(), "/", 01777));
  make_directory("/tmp", 01777);
  make_directory("/open", 0777);
  make_file("/open/file");
  Names::Caller ann = user("ann");
  ann.withheld = 4 | 2;
  EXPECT_TRUE(names.list(ann, "/", "", 10));
  EXPECT_TRUE(names.find(ann, "/open/file"));
  EXPECT_TRUE(names.make_file(ann, "/tmp/own", 0644, {}));
  EXPECT_TRUE(names.read(ann, "/tmp/own"));
  EXPECT_EQ(code_of(names.make_file(ann, "/own", 0644, {})), ErrorCode::unauthorized);
  EXPECT_EQ(code_of(names.list(ann, "/open", "", 10)), ErrorCode::unauthorized);
  EXPECT_EQ(code_of(names.read(ann, "/open/file")), ErrorCode::unauthorized);
  EXPECT_EQ(code_of(names.remove(ann, "/open/file", false)), ErrorCode::unauthorized);
  const uint64_t id = names.find(ann, "/open/file").value().id;
  EXPECT_EQ(code_of(names.read(ann, Names::path_by_id(id))), ErrorCode::unauthorized);
  ASSERT_TRUE(names.set_owner(administrator(), "/open/file", "", "staff"));
  EXPECT_TRUE(names.read(ann, "/open/file")) << "the bits of the group count";
}

TEST_F(NamesTest, WritingAndGivingAwayClearSetuid) {
  ASSERT_TRUE(names.set_mode(administrator(), "/", 0777));
  ASSERT_TRUE(names.make_file(user("ann"), "/tool", 06755, {}));
  ASSERT_TRUE(names.write(user("ann"), "/tool", Content::of("new")));
  EXPECT_EQ(names.find(user("ann"), "/tool")->mode, 0755);
  ASSERT_TRUE(names.set_mode(user("ann"), "/tool", 06755));
  ASSERT_TRUE(names.set_owner(user("ann"), "/tool", "", "staff"));
  EXPECT_EQ(names.find(user("ann"), "/tool")->mode, 0755);
}

TEST_F(NamesTest, TimesAndAttributesAreKept) {
  make_file("/f");
  ASSERT_TRUE(names.set_times(administrator(7), "/f", {-3}, {4}));
  const auto entry = names.find(administrator(), "/f");
  EXPECT_EQ(entry->modified, WallTime{-3});
  EXPECT_EQ(entry->accessed, WallTime{4});
  EXPECT_EQ(entry->changed, WallTime{7});

  ASSERT_TRUE(names.set_attribute(administrator(), "/f", "user.a", Bytes("\0\xff", 2)));
  ASSERT_TRUE(names.set_attribute(administrator(), "/f", "user.b", Bytes()));
  EXPECT_EQ(code_of(names.set_attribute(administrator(), "/f", "user.c", Bytes(Names::attributes_bytes_max, 'x'))),
            ErrorCode::too_large);
  ASSERT_TRUE(names.set_attribute(administrator(), "/f", "user.b", std::nullopt));
  EXPECT_EQ(code_of(names.set_attribute(administrator(), "/f", "user.b", std::nullopt)), ErrorCode::not_found);
  EXPECT_EQ(*names.attributes(administrator(), "/f"), (Names::Attributes{{"user.a", Bytes("\0\xff", 2)}}));
}

TEST_F(NamesTest, OwnersSetTheTimesOfReadOnlyFiles) {
  ASSERT_TRUE(names.set_mode(administrator(), "/", 0777));
  ASSERT_TRUE(names.make_file(user("ann"), "/f", 0444, {}));
  ASSERT_TRUE(names.set_times(user("ann"), "/f", {3}, {4}));
  EXPECT_EQ(names.find(user("ann"), "/f")->modified, WallTime{3});
  EXPECT_EQ(code_of(names.set_times(user("bob"), "/f", {5}, {6})), ErrorCode::unauthorized);
  Caller before = user("ann");
  before.format = Names::links_format;
  EXPECT_EQ(code_of(names.set_times(before, "/f", {5}, {6})), ErrorCode::unauthorized) << "as older replicas say";
}

TEST_F(NamesTest, PiecesThatNoFileHasAreReleased) {
  make_directory("/d");
  make_directory("/d/e");
  make_file("/d/a", pieces({{1, 100}, {2, 50}}));
  make_file("/d/e/b", pieces({{3, 10}}));
  make_file("/d/e/c");
  EXPECT_EQ(names.find(administrator(), "/d/a")->bytes, 150);
  ASSERT_TRUE(names.write(administrator(), "/d/a", pieces({{1, 100}, {4, 60}})));
  EXPECT_EQ(*names.released(10), (std::vector<Names::Piece>{{2, 50}}));

  EXPECT_EQ(code_of(names.remove(administrator(), "/d", false)), ErrorCode::already_exists);
  ASSERT_TRUE(names.remove(administrator(), "/d", true));
  EXPECT_EQ(code_of(names.find(administrator(), "/d/a")), ErrorCode::not_found);
  int sweeps = 0;
  while (*names.sweep(1)) ASSERT_LT(++sweeps, 20);
  EXPECT_EQ(*names.released(10), (std::vector<Names::Piece>{{1, 100}, {2, 50}, {3, 10}, {4, 60}}));
  EXPECT_EQ(names.released(3)->size(), 3);
  ASSERT_TRUE(names.forget(*names.released(10)));
  EXPECT_TRUE(names.released(10)->empty());
  EXPECT_EQ(map.size(), 2) << "the root and the next id";
}

TEST_F(NamesTest, QuotasHoldAndSayWhatIsThere) {
  for (const char* path : {"/a", "/a/b", "/other"}) make_directory(path);
  make_file("/a/b/f", Content::of(Bytes(10, 'x')));
  const auto set = [&](const char* path, std::optional<uint64_t> names_max, std::optional<uint64_t> bytes_max) {
    ASSERT_TRUE(names.set_quota(administrator(), path, names_max, bytes_max));
    ASSERT_FALSE(*names.count(administrator(), path)) << "it is counted at once";
  };
  set("/a", 4, 100);
  EXPECT_EQ(*names.quota(user("ann"), "/a"),
            (Names::Quota{.names_max = 4, .bytes_max = 100, .names = 3, .bytes = 30, .counted = true}));
  EXPECT_EQ(*names.quota(user("ann"), "/other"), Names::Quota());

  make_file("/a/g");
  const auto refused = names.make_directory(administrator(), "/a/c", 0755, false);
  EXPECT_EQ(code_of(refused), ErrorCode::no_space);
  EXPECT_EQ(refused.error().message,
            "The NameSpace quota of /a is exceeded: it allows 4 names, 4 are there, and 1 would come");
  const Status large = names.write(administrator(), "/a/g", Content::of(Bytes(24, 'x')));
  EXPECT_EQ(code_of(large), ErrorCode::no_space);
  EXPECT_TRUE(large.error().message.starts_with(Names::bytes_quota)) << large.error().message;
  ASSERT_TRUE(names.write(administrator(), "/a/g", Content::of(Bytes(23, 'x'))));
  EXPECT_EQ(code_of(names.set_copies(administrator(), "/a/g", 4)), ErrorCode::no_space);
  ASSERT_TRUE(names.rename(administrator(), "/a/g", "/a/b/g", false)) << "within the quota";
  make_file("/other/f");
  EXPECT_EQ(code_of(names.rename(administrator(), "/other", "/a/other", false)), ErrorCode::no_space);

  ASSERT_TRUE(names.rename(administrator(), "/a/b", "/other/b", false));
  EXPECT_EQ(names.quota(administrator(), "/a")->names, 1u);
  EXPECT_EQ(names.quota(administrator(), "/a")->bytes, 0u);
  set("/a", std::nullopt, 0);
  ASSERT_TRUE(names.rename(administrator(), "/a", "/other/a", false)) << "a quota moves with its directory";
  make_file("/other/a/f");
  EXPECT_EQ(code_of(names.write(administrator(), "/other/a/f", Content::of("x"))), ErrorCode::no_space);
  ASSERT_TRUE(names.set_quota(administrator(), "/other/a", {}, {}));
  EXPECT_TRUE(names.write(administrator(), "/other/a/f", Content::of("x")));
}

TEST_F(NamesTest, OnlyAdministratorsSetQuotasOfDirectories) {
  make_directory("/a", 0777);
  make_file("/f");
  EXPECT_EQ(code_of(names.set_quota(user("ann"), "/a", 1, {})), ErrorCode::unauthorized);
  EXPECT_EQ(code_of(names.set_quota(administrator(), "/f", 1, {})), ErrorCode::invalid_argument);
  EXPECT_EQ(code_of(names.set_quota(administrator(), "/a", 0, {})), ErrorCode::invalid_argument);
  Caller before = administrator();
  before.format = Names::links_format;
  EXPECT_EQ(code_of(names.set_quota(before, "/a", 1, {})), ErrorCode::unsupported);
}

TEST_F(NamesTest, EntriesAreFoundByTheirIds) {
  make_directory("/a");
  make_directory("/a/b");
  make_file("/a/b/f", Content::of("text"));
  const auto by_id = [](const Names::Entry& entry, const std::string& below = "") {
    return fmt::format("/.reserved/.inodes/{}{}", entry.id, below);
  };
  const Names::Entry directory = *names.find(administrator(), "/a/b"), file = *names.find(administrator(), "/a/b/f");
  ASSERT_TRUE(names.rename(administrator(), "/a", "/z", false));
  EXPECT_EQ(names.read(administrator(), by_id(file))->data(), "text");
  EXPECT_EQ(names.find(administrator(), by_id(directory, "/f"))->id, file.id);
  EXPECT_EQ(names.find(administrator(), "/.reserved/.inodes/1")->id, 1u);
  ASSERT_TRUE(names.rename(administrator(), by_id(directory, "/f"), by_id(directory, "/g"), false));
  EXPECT_EQ(names.find(administrator(), "/z/b/g")->id, file.id);
  EXPECT_EQ(code_of(names.rename(administrator(), by_id(directory), by_id(directory, "/h"), false)),
            ErrorCode::invalid_argument);
  ASSERT_TRUE(names.remove(administrator(), "/z", true));
  for (const Names::Entry& gone : {directory, file})
    EXPECT_EQ(code_of(names.find(administrator(), by_id(gone))), ErrorCode::not_found);
  EXPECT_EQ(code_of(names.find(administrator(), "/.reserved/.inodes/x")), ErrorCode::not_found);
}

TEST_F(NamesTest, ARemovedFileThatIsOpenKeepsItsContent) {
  for (const char* path : {"/f", "/g"}) make_file(path, pieces({{static_cast<uint64_t>(path[1]), 10}}));
  const uint64_t f = names.find(administrator(), "/f")->id, g = names.find(administrator(), "/g")->id;
  ASSERT_TRUE(names.remove(administrator(5), "/f", false, true));
  make_file("/h");
  ASSERT_TRUE(names.rename(administrator(7), "/h", "/g", true, true));
  for (const uint64_t id : {f, g}) {
    const std::string path = fmt::format("/.reserved/.inodes/{}", id);
    EXPECT_EQ(names.find(administrator(), path)->bytes, 10u);
    ASSERT_TRUE(names.write(administrator(5), path, pieces({{id + 1000, 20}})));
    EXPECT_EQ(code_of(names.rename(administrator(), path, "/back", false)), ErrorCode::not_found);
  }
  EXPECT_EQ(names.list(administrator(), "/", "", 10)->entries.size(), 1u);
  EXPECT_EQ(*names.forsaken({5}), std::nullopt);
  EXPECT_EQ(*names.forsaken({6}), f);
  for (const uint64_t id : {f, g})
    ASSERT_TRUE(names.remove(administrator(), fmt::format("/.reserved/.inodes/{}", id), false));
  EXPECT_EQ(names.released(10)->size(), 4u);
  EXPECT_EQ(*names.forsaken({100}), std::nullopt);
}

TEST_F(NamesTest, WhoRemovedAnOpenFileCanCloseIt) {
  make_directory("/bobs", 0777);
  ASSERT_TRUE(names.set_owner(administrator(), "/bobs", "bob", "staff"));
  const auto removed = [&](Caller by, bool replaced = false) {
    const auto made = names.make_file(user("ann"), "/bobs/f", 0666, pieces({{by.format, 10}}));
    EXPECT_TRUE(made);
    if (replaced) {
      EXPECT_TRUE(names.make_file(by, "/bobs/new", 0666, {}));
      EXPECT_TRUE(names.rename(by, "/bobs/new", "/bobs/f", true, true));
      EXPECT_TRUE(names.remove(by, "/bobs/f", false));
    } else {
      EXPECT_TRUE(names.remove(by, "/bobs/f", false, true));
    }
    return fmt::format("/.reserved/.inodes/{}", made->id);
  };
  for (const bool replaced : {false, true})
    for (const Caller& may : {user("bob"), user("ann"), administrator()}) {
      const std::string path = removed(user("bob"), replaced);
      EXPECT_EQ(names.find(user("bob"), path)->links, 0u);
      EXPECT_EQ(code_of(names.read(user("eve"), path)), ErrorCode::unauthorized) << "whatever its mode says";
      EXPECT_EQ(code_of(names.remove(user("eve"), path, false)), ErrorCode::unauthorized);
      EXPECT_TRUE(names.remove(may, path, false)) << may.user;
    }

  Caller before = user("bob");
  before.format = Names::first_format;
  const std::string path = removed(before);
  EXPECT_EQ(names.find(user("ann"), path)->links, 1u) << "as every replica can read it";
  EXPECT_EQ(code_of(names.remove(user("", 2), path, false)), ErrorCode::unauthorized) << "nobody knows who removed it";
  EXPECT_TRUE(names.remove(user("ann"), path, false));
}

TEST_F(NamesTest, AFileHasSeveralNames) {
  make_directory("/a");
  make_directory("/b");
  make_file("/a/f", pieces({{1, 10}}));
  const size_t records = map.size();
  const auto linked = names.link(administrator(7), "/a/f", "/b/g");
  ASSERT_TRUE(linked);
  EXPECT_EQ(linked->links, 2u);
  EXPECT_EQ(linked->changed, WallTime{7});
  ASSERT_TRUE(names.write(administrator(), "/b/g", pieces({{2, 20}})));
  EXPECT_EQ(*names.find(administrator(), "/a/f"), *names.find(administrator(), "/b/g"));
  EXPECT_EQ(names.list(administrator(), "/b", "", 9)->entries.front().second.bytes, 20u);
  ASSERT_TRUE(names.rename(administrator(), "/a/f", "/b/g", true)) << "nothing happens";
  EXPECT_TRUE(names.find(administrator(), "/a/f"));
  EXPECT_EQ(code_of(names.link(administrator(), "/a", "/c")), ErrorCode::invalid_argument);
  EXPECT_EQ(code_of(names.link(administrator(), "/a/f", "/b/g")), ErrorCode::already_exists);

  ASSERT_TRUE(names.remove(administrator(9), "/a/f", false, true)) << "open or not, it has another name";
  EXPECT_EQ(names.find(administrator(), "/b/g")->links, 1u);
  EXPECT_EQ(names.find(administrator(), "/b/g")->changed, WallTime{9});
  EXPECT_EQ(map.size(), records + 1) << "the released piece";
  ASSERT_TRUE(names.remove(administrator(), "/b/g", false));
  EXPECT_EQ(names.released(9)->size(), 2u);
}

TEST_F(NamesTest, RemovedDirectoriesLeaveFilesWithOtherNames) {
  for (const char* path : {"/a", "/a/b", "/c"}) make_directory(path);
  make_file("/a/1", pieces({{1, 10}}));
  for (const char* path : {"/a/2", "/a/b/3", "/c/4", "/c/5"}) ASSERT_TRUE(names.link(administrator(), "/a/1", path));
  const std::string by_id = fmt::format("/.reserved/.inodes/{}", names.find(administrator(), "/a/1")->id);
  ASSERT_TRUE(names.remove(administrator(), "/a", true));
  EXPECT_EQ(names.read(administrator(), "/c/5")->bytes(), 10u);
  EXPECT_EQ(names.read(administrator(), by_id)->bytes(), 10u);
  while (*names.sweep(3)) continue;
  EXPECT_EQ(names.find(administrator(), by_id)->links, 2u);
  EXPECT_TRUE(names.released(9)->empty());
  ASSERT_TRUE(names.remove(administrator(), "/c", true));
  EXPECT_EQ(code_of(names.find(administrator(), by_id)), ErrorCode::not_found);
  while (*names.sweep(3)) continue;
  EXPECT_EQ(names.released(9)->size(), 1u);
  ASSERT_TRUE(names.forget(*names.released(9)));
  EXPECT_EQ(map.size(), 2u);
}

TEST_F(NamesTest, AnOpenFileOutlivesItsNamesInRemovedDirectories) {
  for (const char* path : {"/a", "/a/b"}) make_directory(path);
  for (const char* removed : {"/1", "/2"}) {  // with the entry elsewhere, and with the entry itself
    const bool first = removed[1] == '1';
    make_file(first ? "/a/b/f" : removed, pieces({{static_cast<uint64_t>(removed[1]), 10}}));
    ASSERT_TRUE(names.link(administrator(), first ? "/a/b/f" : removed, first ? removed : "/a/b/g"));
  }
  std::vector<std::string> open;
  for (const char* path : {"/1", "/2"})
    open.push_back(fmt::format("/.reserved/.inodes/{}", names.find(administrator(), path)->id));
  ASSERT_TRUE(names.remove(administrator(), "/a", true));
  for (const char* path : {"/1", "/2"}) ASSERT_TRUE(names.remove(administrator(), path, false, true));
  while (*names.sweep(3)) continue;
  for (const std::string& path : open) {
    ASSERT_TRUE(names.read(administrator(), path)) << path;
    EXPECT_EQ(names.find(administrator(), path)->links, 0u);
    ASSERT_TRUE(names.remove(administrator(), path, false));
  }
  EXPECT_EQ(names.released(9)->size(), 2u);
  ASSERT_TRUE(names.forget(*names.released(9)));
  EXPECT_EQ(map.size(), 2u) << "the root and the next id";
}

TEST_F(NamesTest, LinksOpenNoOtherDirectories) {
  make_directory("/open", 0777);
  make_directory("/anns", 0777);
  ASSERT_TRUE(names.make_file(user("ann"), "/anns/f", 0644, {}));
  EXPECT_EQ(code_of(names.link(user("bob"), "/anns/f", "/open/f")), ErrorCode::unauthorized);
  ASSERT_TRUE(names.link(user("ann"), "/anns/f", "/open/f"));
  ASSERT_TRUE(names.set_mode(administrator(), "/anns", 0700));
  const std::string by_id = fmt::format("/.reserved/.inodes/{}", names.find(user("ann"), "/open/f")->id);
  EXPECT_TRUE(names.read(user("bob"), by_id)) << "as /open/f";
  ASSERT_TRUE(names.set_mode(administrator(), "/open", 0700));
  EXPECT_EQ(code_of(names.read(user("bob"), by_id)), ErrorCode::unauthorized);
}

TEST_F(NamesTest, LinksWaitForAllReplicasToKnowThem) {
  Caller caller = administrator();
  caller.format = Names::first_format;
  ASSERT_TRUE(names.make_directory(caller, "/old/below", 0755, true));
  EXPECT_EQ(names.find(caller, "/old")->links, 1u) << "nobody counted";
  EXPECT_EQ(names.find(caller, "/old/below")->links, 2u);
  ASSERT_TRUE(map.scan("e", "f", [](BytesView, BytesView value) {
    EXPECT_EQ(value[0], Names::first_format);
    return true;
  }));
  ASSERT_TRUE(names.make_file(caller, "/f", 0644, {}));
  EXPECT_EQ(code_of(names.link(caller, "/f", "/g")), ErrorCode::unsupported);

  make_directory("/old/new");
  EXPECT_EQ(names.find(administrator(), "/old")->links, 1u);
  ASSERT_TRUE(names.remove(administrator(), "/old/below", false));
  ASSERT_TRUE(names.remove(administrator(), "/old/new", false));
  make_directory("/old/new");
  EXPECT_EQ(names.find(administrator(), "/old")->links, 3u) << "from an empty one on";
}

TEST_F(NamesTest, MalformedRecordsAreCorrupt) {
  make_file("/f");
  std::vector<OrderedMap::Change> cut;
  ASSERT_TRUE(map.scan("e", "f", [&](BytesView key, BytesView value) {
    cut.push_back({Bytes(key), Bytes(value.substr(0, value.size() / 2))});
    return true;
  }));
  cut.erase(cut.begin());  // the root
  ASSERT_TRUE(map.apply(cut));
  EXPECT_EQ(code_of(names.find(administrator(), "/f")), ErrorCode::corrupt);
  EXPECT_EQ(code_of(names.list(administrator(), "/", "", 10)), ErrorCode::corrupt);
}

}  // namespace names_test
}  // namespace asterism
