#include "cli/backup/backup_retention.h"

#include <gtest/gtest.h>

namespace asterism::backup_retention_test {

/// Backups are hours since 1970, the newest first; a negative one is incomplete.
std::vector<int> kept(KeepRule rule, const std::vector<int>& backups) {
  KeepCounter counter(rule);
  std::vector<int> found;
  for (const int hour : backups)
    if (counter.keeps(WallTime{std::abs(hour) * (1h / 1us)}, hour >= 0)) found.push_back(hour);
  return found;
}

TEST(KeepRule, CountsOnlyCompleteBackups) {
  EXPECT_EQ(kept({.newest = 2}, {-9, 8, -7, 6, -5, 4}), (std::vector<int>{-9, 8, -7, 6}));
  EXPECT_EQ(kept({.newest = 2}, {-9, -8, -7}), (std::vector<int>{-9, -8, -7}));
}

TEST(KeepRule, KeepsTheLastCompleteBackupOfDaysThatHaveOne) {
  const std::vector<int> backups{250, 245, 241, -239, 230, 220, 47, 24, 23};
  EXPECT_EQ(kept({.newest = 2, .days = 3}, backups), (std::vector<int>{250, 245, 230, 47}));
  EXPECT_EQ(kept({.days = 1}, backups), std::vector<int>{250});
}

}  // namespace asterism::backup_retention_test
