#include "services/databases/state/page_list.h"

#include <gtest/gtest.h>

#include "services/databases/simulation/tar.h"

namespace asterism::databases {

namespace {

using model::page_at;
using model::tar_entry;
using model::whole_tar;
using Lacked = std::map<std::string, uint64_t>;

constexpr uint64_t backup_start = (uint64_t{1} << 32) + 100, backup_end = backup_start + 100;
const Bytes old_page = page_at(backup_start), new_page = page_at(backup_start + 1), zeros(old_page.size(), '\0');
const Bytes version_file = tar_entry("base/5/PG_VERSION", "15\n");

Bytes table(const Bytes& pages) { return version_file + tar_entry("base/5/700", pages); }

Lacked lacking(const Bytes& stored_files, const Bytes& own_files, const std::set<uint32_t>& expected = {}) {
  PageList stored(0, backup_end), own(1, backup_start);
  EXPECT_TRUE(stored.scan(whole_tar(backup_start, stored_files)));
  EXPECT_TRUE(own.scan(whole_tar(backup_end, own_files)));
  Lacked lacked;
  for (const auto& [file, pages] : stored.lacking(own, expected)) lacked[file.path] = pages;
  return lacked;
}

TEST(PageList, FindsWhatABaseBackupHasLost) {
  const Bytes whole = table(old_page + old_page + old_page);
  EXPECT_EQ(lacking(whole, whole), Lacked());
  EXPECT_EQ(lacking(table(old_page), whole), (Lacked{{"base/5/700", 2}}));
  EXPECT_EQ(lacking(table(old_page + old_page + old_page.substr(0, 8191)), whole), (Lacked{{"base/5/700", 1}}));
  EXPECT_EQ(lacking(table(old_page + zeros + old_page), whole), (Lacked{{"base/5/700", 1}}));
  EXPECT_EQ(lacking(table(old_page + page_at(backup_end + 1) + old_page), whole), (Lacked{{"base/5/700", 1}}));
  EXPECT_EQ(lacking(version_file, whole), (Lacked{{"base/5/700", 3}}));
  EXPECT_EQ(lacking(tar_entry("base/5/PG_VERSION", ""), version_file), (Lacked{{"base/5/PG_VERSION", 1}}));
  for (const char* path : {"base/5/700.1", "base/5/700_init", "global/1262"})
    EXPECT_EQ(lacking(whole, whole + tar_entry(path, old_page)), (Lacked{{path, 1}}));
}

TEST(PageList, LeavesOutWhatTheWalHas) {
  EXPECT_EQ(lacking(table(zeros), table(new_page + new_page)), Lacked());
  EXPECT_EQ(lacking(table(page_at(backup_end)), table(old_page)), Lacked());
  EXPECT_EQ(lacking(table(zeros), table(new_page + old_page)), (Lacked{{"base/5/700", 1}}));
}

TEST(PageList, LeavesOutWhatEachServerMakesForItself) {
  for (const char* path : {"base/5/700_fsm", "base/5/700_vm", "base/5/pg_internal.init", "pg_xact/0000"})
    EXPECT_EQ(lacking(version_file, version_file + tar_entry(path, old_page)), Lacked()) << path;
  EXPECT_EQ(lacking(version_file, table(page_at(0))), Lacked());
}

TEST(PageList, ADamagedWitnessFindsNothing) {
  const Bytes whole = table(old_page + old_page + zeros);
  for (const Bytes& own :
       {version_file, table(old_page), table(zeros + old_page), table(Bytes(4 * zeros.size(), '\1'))})
    EXPECT_EQ(lacking(whole, own), Lacked());
}

TEST(PageList, AMissingDatabaseCountsIfItIsExpected) {
  const Bytes copy = tar_entry("base/6/700", old_page);
  EXPECT_EQ(lacking(version_file, version_file + copy, {5}), Lacked());
  EXPECT_EQ(lacking(version_file, version_file + copy, {5, 6}), (Lacked{{"base/6/700", 1}}));
}

TEST(PageList, TakesATarThatIsCutAnywhereAndKnowsItsEnd) {
  const Bytes tar = whole_tar(backup_start, table(old_page + zeros + old_page));
  PageList own(1, backup_start);
  ASSERT_TRUE(own.scan(whole_tar(backup_end, table(old_page + old_page + old_page))));
  for (const size_t step : {1, 511, 512, 513, 8191, 8193}) {
    PageList stored(0, backup_end);
    for (size_t at = 0; at < tar.size(); at += step) ASSERT_TRUE(stored.scan(BytesView(tar).substr(at, step)));
    EXPECT_EQ(stored.start().value(), backup_start);
    const auto lacked = stored.lacking(own, {});
    ASSERT_EQ(lacked.size(), 1);
    EXPECT_EQ(lacked.begin()->second, 1);
  }
  PageList unfinished(0, backup_end), malformed(0, backup_end);
  EXPECT_TRUE(unfinished.scan(BytesView(tar).substr(0, tar.size() - 1024)));
  EXPECT_FALSE(unfinished.start());
  EXPECT_FALSE(malformed.scan(Bytes(512, 'x')));
}

}  // namespace

}  // namespace asterism::databases
