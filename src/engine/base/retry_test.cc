#include "engine/base/retry.h"

#include <gtest/gtest.h>

namespace asterism::retry_test {

TEST(Backoff, DoublesUpToTheLongestAndBeginsAnew) {
  Backoff pauses(10ms, 50ms);
  for (const Duration wanted : {10ms, 20ms, 40ms, 50ms, 50ms}) EXPECT_EQ(pauses.next(), wanted);
  pauses.reset();
  EXPECT_EQ(pauses.next(), 10ms);
}

TEST(Retry, NoErrorSaysBothThatNothingWasDoneAndThatSomethingMayBe) {
  for (uint8_t code = 0; code <= static_cast<uint8_t>(ErrorCode::internal); ++code) {
    const Error error(static_cast<ErrorCode>(code), "");
    EXPECT_FALSE(was_turned_down(error) && may_have_happened(error)) << to_string(error.code);
  }
  EXPECT_FALSE(may_pass({ErrorCode::invalid_argument, ""}));
}

}  // namespace asterism::retry_test
