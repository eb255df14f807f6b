#include "engine/base/civil_date.h"

#include <cctz/civil_time.h>
#include <gtest/gtest.h>

namespace asterism {
namespace civil_date_test {

TEST(CivilDate, AgreesWithCctzOverAllDatesOf32Bits) {
  for (int64_t days = INT32_MIN; days <= INT32_MAX; days += 100'003) {
    const cctz::civil_day expected = cctz::civil_day(1970, 1, 1) + days;
    const CivilDate date = civil_date(days);
    ASSERT_TRUE(date.exists());
    ASSERT_EQ(cctz::civil_day(date.year, date.month, date.day), expected);
    ASSERT_EQ(days_since_1970(date), days);
  }
}

TEST(CivilDate, MonthsAndDaysCarryOver) {
  EXPECT_EQ(days_since_1970({.year = 1999, .month = 13, .day = 1}), days_since_1970({.year = 2000}));
  EXPECT_EQ(days_since_1970({.year = 1969, .month = 1, .day = 366}), 0);
  EXPECT_EQ(days_in_month(-400, 2), 29);
  EXPECT_EQ(days_in_month(100'100, 2), 28);
}

}  // namespace civil_date_test
}  // namespace asterism
