#include "services/databases/state/disk_space.h"

#include <gtest/gtest.h>

#include "engine/storage/disk_reserve.h"

namespace asterism::databases {

namespace {

constexpr uint64_t mib = 1 << 20;

DiskSpace disk_with(uint32_t node, uint64_t free_mib, uint64_t reserve_mib = 128) {
  return {.node = NodeId{node}, .free_bytes = free_mib * mib, .reserve_bytes = reserve_mib * mib};
}

TEST(DiskSpace, TheReserveIsAtMostOneGibibyte) {
  EXPECT_EQ(reserve_for_databases(DiskReserve::bytes_min), 128 * mib);
  EXPECT_EQ(reserve_for_databases(DiskReserve::bytes_max), 1024 * mib);
}

TEST(DiskSpace, ThePrimaryAndAMajorityDecide) {
  const auto deciding = [](uint64_t own_mib, std::vector<DiskSpace> others, size_t needed = 1) {
    return deciding_disk(disk_with(1, own_mib), std::move(others), needed).node.value;
  };
  EXPECT_EQ(deciding(100, {disk_with(2, 900), disk_with(3, 900)}), 1u);
  EXPECT_EQ(deciding(500, {disk_with(2, 0), disk_with(3, 900)}), 1u);
  EXPECT_EQ(deciding(500, {disk_with(2, 0), disk_with(3, 100)}), 3u);
  EXPECT_EQ(deciding(500, {disk_with(2, 0)}), 2u);
  EXPECT_EQ(deciding(500, {disk_with(2, 0), DiskSpace()}), 1u);
  EXPECT_EQ(deciding(500, {disk_with(2, 0), disk_with(3, 900)}, 2), 2u);
  EXPECT_EQ(deciding(500, {disk_with(2, 200), disk_with(3, 900, 1024)}), 2u);
  EXPECT_EQ(deciding(500, {}, 0), 1u);
}

TEST(DiskSpace, ARefusalEndsAboveItsBeginning) {
  EXPECT_FALSE(refuses_writes(disk_with(1, 128), false));
  EXPECT_TRUE(refuses_writes(disk_with(1, 128).after(1), false));
  EXPECT_TRUE(refuses_writes(disk_with(1, 159), true));
  EXPECT_FALSE(refuses_writes(disk_with(1, 160), true));
  EXPECT_FALSE(refuses_writes(DiskSpace(), true));
}

TEST(DiskSpace, ALargeDiskIsLookedAtSeldom) {
  EXPECT_EQ(disk_with(1, 4096, 1024).look_pause(), 1s);
  EXPECT_EQ(disk_with(1, 328).look_pause(), 100ms);
  EXPECT_EQ(disk_with(1, 0).look_pause(), 20ms);
}

TEST(DiskSpace, ABaseBackupUsesTheReserveOnlyToEndARefusal) {
  EXPECT_EQ(room_for_base(disk_with(1, 200), false, false), 40 * mib);
  EXPECT_EQ(room_for_base(disk_with(1, 140), false, false), 0u);
  EXPECT_EQ(room_for_base(disk_with(1, 140), true, true), 76 * mib);
}

TEST(DiskSpace, TheEndOfARefusalLeavesRoomForTheBaseBackupThatFreesSpace) {
  ASSERT_FALSE(refuses_writes(disk_with(1, 160), true));
  EXPECT_EQ(room_for_base(disk_with(1, 160), false, true), 32 * mib);
}

TEST(DiskSpace, ABaseBackupIsStoredIfItFitsAndFreesMuch) {
  Instance instance;
  proto::Base& base = *instance.add_bases();
  base.set_bytes(50 * mib);
  base.set_data_bytes(200 * mib);
  EXPECT_FALSE(does_base_free_space(instance, 200 * mib, 60 * mib));
  EXPECT_TRUE(does_base_free_space(instance, 40 * mib, 60 * mib));
  instance.set_wal_end(100 * mib);
  EXPECT_TRUE(does_base_free_space(instance, 200 * mib, 60 * mib));
  EXPECT_FALSE(does_base_free_space(instance, 200 * mib, 40 * mib));
  instance.set_slots_start(mib);
  EXPECT_FALSE(does_base_free_space(instance, 200 * mib, 60 * mib));
  instance.add_bases();
  EXPECT_FALSE(does_base_free_space(instance, 40 * mib, 60 * mib));
}

}  // namespace

}  // namespace asterism::databases
