#include "services/content/settings.h"

#include <gtest/gtest.h>

namespace asterism::content::settings_test {

TEST(ContentSettingsTest, DnslinksAreFoldedAndNeedAContentPath) {
  const std::map<std::string, std::string> expected{{"a.example", "/ipfs/Qm/X"}, {"b", "/ipns/a.example"}};
  EXPECT_EQ(parse_dnslinks(" A.example:/ipfs/Qm/X , b:/ipns/a.example,").value(), expected);
  for (const char* text : {"a", ":/ipfs/Qm", "a:", "a:Qm", "a=/ipfs/Qm"}) EXPECT_FALSE(parse_dnslinks(text)) << text;
}

TEST(ContentSettingsTest, OneWrongPeerRefusesTheList) {
  EXPECT_EQ(parse_peers("/ip4/10.0.0.1/tcp/4001, /dns4/peer/tcp/1").value().size(), 2U);
  EXPECT_EQ(parse_peers("/ip4/10.0.0.1/tcp/4001,10.0.0.2:4001").error().code, ErrorCode::invalid_argument);
}

}  // namespace asterism::content::settings_test
