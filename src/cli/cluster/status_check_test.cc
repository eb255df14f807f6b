#include "cli/cluster/status_check.h"

#include <gmock/gmock.h>

#include <boost/json/parse.hpp>

namespace asterism::status_check_test {

TEST(StatusChecks, AnObstacleIsToldOnce) {
  const boost::json::object problems = boost::json::parse(R"({
    "warnings": [{"what": "n1 is behind"}],
    "obstacles": [{"kind": "lack", "node": "n1", "what": "n1 is behind"},
                  {"kind": "lack", "node": "n2", "what": "n2 lacks files"},
                  {"kind": "lack", "node": "n3", "what": "n3 lacks files"},
                  {"kind": "only_copy", "node": "n3", "what": "n3 has the only copy"}, null]})")
                                           .as_object();
  EXPECT_THAT(further_obstacles("lack", problems, {"n2"}), testing::ElementsAre("n3 lacks files"));
  EXPECT_THAT(further_obstacles("only_copy", problems, {}), testing::ElementsAre("n3 has the only copy"));
}

TEST(StatusChecks, SilenceIsCritical) {
  testing::internal::CaptureStdout();
  EXPECT_EQ(print_check({}, {}, false), 2);
  EXPECT_EQ(testing::internal::GetCapturedStdout(), "CRITICAL: no node answers\n");
}

}  // namespace asterism::status_check_test
