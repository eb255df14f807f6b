#include "services/databases/proxy/tcp_settings.h"

#include <gtest/gtest.h>

namespace asterism::databases {

namespace {

Duration keepalive_idle_of(const std::string& value) {
  return TcpSettings::parse({{"tcp_keepalives_idle", value}}).keep_alive.idle;
}

TEST(TcpSettings, TakeTheUnitsOfPostgreSQL) {
  EXPECT_EQ(keepalive_idle_of("7"), 7s);
  EXPECT_EQ(keepalive_idle_of("2 min"), 120s);
  EXPECT_EQ(keepalive_idle_of("1.5h"), 90min);
  EXPECT_EQ(keepalive_idle_of("2600ms"), 3s);
  const TcpSettings all = TcpSettings::parse(
      {{"tcp_keepalives_interval", "3"}, {"tcp_keepalives_count", "4"}, {"tcp_user_timeout", "1500"}});
  EXPECT_EQ(all.keep_alive.interval, 3s);
  EXPECT_EQ(all.keep_alive.probes, 4u);
  EXPECT_EQ(all.user_timeout, 1500ms);
}

TEST(TcpSettings, NeverTurnTheKeepaliveOff) {
  for (const char* value : {"0", "", "-1", "nan", "soon", "5 weeks"})
    EXPECT_EQ(keepalive_idle_of(value), KeepAlive().idle) << value;
  EXPECT_EQ(keepalive_idle_of("1e300d"), 32'767s);
}

}  // namespace
}  // namespace asterism::databases
