#include "services/jobs/records/holders.h"

#include <gtest/gtest.h>

namespace asterism::jobs::holders_test {

std::vector<Holder> nodes_of(const std::vector<uint32_t>& cores_of_machines) {
  std::vector<Holder> nodes;
  for (const uint32_t cores : cores_of_machines) {
    const NodeId first{static_cast<uint32_t>(nodes.size() + 1)};
    for (uint32_t core = 0; core < cores; ++core) nodes.push_back({NodeId{first.value + core}, first});
  }
  return nodes;
}

TEST(Holders, TheTwoCopiesOfAPartitionAreOnDifferentMachines) {
  for (const auto& cores : std::vector<std::vector<uint32_t>>{{1, 1, 1}, {2, 2, 2}, {4, 1}, {1, 4}, {3, 1, 2}})
    for (uint64_t turn = 0; turn < 7; ++turn)
      for (size_t partitions = 1; partitions < 9; ++partitions) {
        const std::vector<Holder> holders = choose_holders(nodes_of(cores), turn, partitions);
        for (size_t p = 0; p < partitions; ++p)
          EXPECT_NE(holders[p % holders.size()].machine, holders[(p + 1) % holders.size()].machine);
      }
}

TEST(Holders, AllNodesOfEqualMachinesOrOfALoneOneTakePart) {
  EXPECT_EQ(choose_holders(nodes_of({2, 2, 2}), 5, 10).size(), 6);
  EXPECT_EQ(choose_holders(nodes_of({4}), 5, 10).size(), 4);
}

}  // namespace asterism::jobs::holders_test
