#include "node/memory_governor.h"

#include <gtest/gtest.h>

#include "front/clients/memory_share.h"

namespace asterism {
namespace {

/// Of a node with a budget of 256 MiB whose caches fill what they are allowed of 128 MiB.
uint32_t settled_allowance(uint32_t allowance, uint64_t other_mib) {
  const auto next = [&] { return next_memory_allowance(allowance, (other_mib + 8ul * allowance) << 20, 256 << 20); };
  for (int step = 0; step < 20; ++step) allowance = next();
  EXPECT_EQ(next(), allowance) << "it oscillates beside " << other_mib << " MiB";
  return allowance;
}

TEST(MemoryGovernor, CachesGetWhatOtherMemoryLeaves) {
  for (uint64_t other_mib = 60; other_mib <= 200; ++other_mib) {
    const uint64_t resident_mib = other_mib + 8ul * settled_allowance(whole_memory_allowance, other_mib);
    EXPECT_LE(resident_mib, 216u);
    EXPECT_GE(resident_mib, 184u);
  }
  EXPECT_EQ(settled_allowance(whole_memory_allowance, 1000), least_memory_allowance);
  EXPECT_EQ(settled_allowance(least_memory_allowance, 50), whole_memory_allowance);
}

TEST(MemoryGovernor, ALowAllowanceSlowsHoldersDownAndRefusesNone) {
  MemoryShare share(1600);
  MemoryShare::Hold held(&share);
  held.set(400);
  memory_allowance = 4;
  EXPECT_TRUE(held.share_is_used_up());
  EXPECT_FALSE(held.share_is_at_limit());
  memory_allowance = whole_memory_allowance;
  EXPECT_EQ(share.available(), 1200u);
}

}  // namespace
}  // namespace asterism
