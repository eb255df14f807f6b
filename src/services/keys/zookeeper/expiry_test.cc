#include "services/keys/zookeeper/expiry.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace asterism::keys::zookeeper::expiry_test {

using testing::ElementsAre;
using testing::IsEmpty;

Sessions two_sessions() {
  Sessions sessions;
  sessions[1].set_timeout_ms(4000);
  sessions[2].set_timeout_ms(10'000);
  return sessions;
}

TEST(ZooKeeperExpiry, ANewLeaderGivesEachSessionItsWholeTimeout) {
  Expiry expiry;
  const Instant start = Instant() + 1h;
  EXPECT_THAT(expiry.overdue(two_sessions(), start), IsEmpty());
  EXPECT_THAT(expiry.overdue(two_sessions(), start + 3999ms), IsEmpty());
  EXPECT_THAT(expiry.overdue(two_sessions(), start + 4s), ElementsAre(1));
  EXPECT_THAT(expiry.overdue(two_sessions(), start + 10s), ElementsAre(1, 2));
}

TEST(ZooKeeperExpiry, RenewsASessionUntilItIsCondemned) {
  Expiry expiry;
  const Instant start;
  EXPECT_THAT(expiry.overdue(two_sessions(), start), IsEmpty());
  EXPECT_TRUE(expiry.renew(1, start + 3s));
  EXPECT_THAT(expiry.overdue(two_sessions(), start + 6s), IsEmpty());
  EXPECT_THAT(expiry.overdue(two_sessions(), start + 7s), ElementsAre(1));
  expiry.condemn(1);
  EXPECT_FALSE(expiry.renew(1, start + 7s));
  EXPECT_THAT(expiry.overdue(two_sessions(), start + 8s), ElementsAre(1));
}

}  // namespace asterism::keys::zookeeper::expiry_test
