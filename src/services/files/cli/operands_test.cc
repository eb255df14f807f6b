#include "services/files/cli/operands.h"

#include <gtest/gtest.h>

#include "services/files/cli/glob.h"

namespace asterism {
namespace operands_test {

TEST(FsOperands, PermissionsAreDigitsOrLetters) {
  for (const auto& [change, mode] : {std::pair{"750", 0750},
                                     {"u+x", 0744},
                                     {"+x", 0755},
                                     {"go-r,u=r", 0400},
                                     {"a+X", 0644},
                                     {"o=", 0640},
                                     {"+t", 01644},
                                     {"ug+w-r", 0224}})
    EXPECT_EQ(change_mode(change, 0644, false).value(), mode) << change;
  EXPECT_EQ(change_mode("a+X", 0644, true).value(), 0755);
  for (const char* bad : {"", "u", "8", "17777", "u+q", "u+x,", "x+u"})
    EXPECT_FALSE(change_mode(bad, 0644, false)) << bad;
}

TEST(FsOperands, TimesAreThoseOfHadoopsTouch) {
  EXPECT_EQ(parse_touch_time("19700102:000001")->us, 86'401'000'000);
  EXPECT_EQ(parse_touch_time("19691231:235959")->us, -1'000'000);
  for (const char* bad : {"", "20260230:000000", "20260101:240000", "2026-01-01 0000"})
    EXPECT_FALSE(parse_touch_time(bad)) << bad;
}

TEST(FsOperands, BracesAreExpandedUpToALimit) {
  auto found = expand_braces("/{a,b{,c}}.{x").value();
  std::ranges::sort(found);
  found.erase(std::ranges::unique(found).begin(), found.end());
  EXPECT_EQ(found, (std::vector<std::string>{"/a.{x", "/b.{x", "/bc.{x"}));
  std::string many;
  for (int i = 0; i < 40; ++i) many += "{a,b}";
  EXPECT_EQ(expand_braces(many).error().code, ErrorCode::too_large);
}

}  // namespace operands_test
}  // namespace asterism
