#include "services/streams/types/calendar.h"

#include <gtest/gtest.h>

#include <chrono>

namespace asterism::streams {
namespace {

TEST(Calendar, AgreesWithTheStandardLibrary) {
  for (int64_t date = first_date; date < 1'000'000; date += 97) {
    const std::chrono::sys_days day{std::chrono::days(date - unix_epoch_date)};
    const std::chrono::year_month_day expected(day);
    const CivilDate civil = civil_of(date);
    ASSERT_EQ(civil.year, static_cast<int>(expected.year()));
    ASSERT_EQ(civil.month, static_cast<unsigned>(expected.month()));
    ASSERT_EQ(civil.day, static_cast<unsigned>(expected.day()));
    ASSERT_EQ(iso_weekday(date), std::chrono::weekday(day).iso_encoding());
    ASSERT_TRUE(civil.exists());
    ASSERT_EQ(date_of(civil), date);
  }
}

TEST(Calendar, AWeekBelongsToTheYearOfItsThursday) {
  const IsoWeek early = iso_week_of(date_of({.year = 2021, .month = 1, .day = 3}));
  EXPECT_EQ(early.year, 2020);
  EXPECT_EQ(early.week, 53);
  const IsoWeek late = iso_week_of(date_of({.year = 2024, .month = 12, .day = 30}));
  EXPECT_EQ(late.year, 2025);
  EXPECT_EQ(late.week, 1);
}

}  // namespace
}  // namespace asterism::streams
