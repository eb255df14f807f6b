#include "services/keys/redis/hot_keys.h"

#include <gtest/gtest.h>

#include "services/keys/resp/request.h"

namespace asterism::keys {

TEST(HotKeys, TheKeyWithMostRequestsIsFoundAmongManyAndForgotten) {
  HotKeys hot;
  Instant now;
  for (int request = 0; request < 30'000; ++request, now = now + 1ms) {
    const Bytes packed = resp::pack({"get", request % 4 == 0 ? "hot" : std::to_string(request)});
    hot.note({.requests = {packed}}, now);
  }
  const group::Activity activity = hot.activity(now);
  EXPECT_NEAR(activity.requests_per_s, 1000, 200);
  ASSERT_EQ(activity.hot_keys.size(), 1);
  EXPECT_EQ(activity.hot_keys[0].name, "hot");
  EXPECT_NEAR(activity.hot_keys[0].share, 0.25, 0.1);
  EXPECT_TRUE(hot.activity(now + 60s).hot_keys.empty());
}

}  // namespace asterism::keys
