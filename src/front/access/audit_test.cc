#include "front/access/audit.h"

#include <gtest/gtest.h>

namespace asterism {
namespace audit_test {

struct Lines final : LogSink {
  std::vector<std::string> lines;
  void write(LogLevel, std::string_view, std::string_view message) override { lines.emplace_back(message); }
};

struct AuditTest : testing::Test {
  Lines events, trail;
  const Audit audit{Log(events, "n1"), Log(trail, "n1")};
  const Address from{"10.0.0.1", 7};
};

TEST_F(AuditTest, TheTrailHasChangesAndNoLogins) {
  audit.login("ada", from, {});
  audit.change("ada", from, "DELETE TOPIC orders", {});
  ASSERT_EQ(events.lines.size(), 2U);
  EXPECT_EQ(trail.lines, std::vector{events.lines[1]});
}

TEST_F(AuditTest, NoValueCanPassForAnother) {
  const std::string name = R"(a" outcome=done \)", what = R"(\" user="root)";
  audit.change(name, from, what, fail(ErrorCode::unauthorized, "x=y"));
  const std::map<std::string, std::string> expected{{"event", "change"},       {"user", name},
                                                    {"address", "10.0.0.1:7"}, {"what", what},
                                                    {"outcome", "refused"},    {"reason", "x=y"}};
  EXPECT_EQ(parse_audit_line(trail.lines.at(0)), expected);
}

TEST_F(AuditTest, AnActThatDoesNotEndHasAnUnknownOutcome) {
  {
    const AuditedAct interrupted(audit, "ada", from, "PURGE");
  }
  EXPECT_EQ(AuditedAct(audit, "ada", from, "PURGE").end(Result<int>(3)), 3);
  ASSERT_EQ(trail.lines.size(), 2U);
  EXPECT_EQ(parse_audit_line(trail.lines[0]).at("outcome"), "unknown");
  EXPECT_EQ(parse_audit_line(trail.lines[1]).at("outcome"), "done");
}

}  // namespace audit_test
}  // namespace asterism
