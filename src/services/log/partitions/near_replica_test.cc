#include "services/log/partitions/near_replica.h"

#include <gtest/gtest.h>

namespace asterism::log {

TEST(NearReplica, AClientNamesADatacenterAndPerhapsARack) {
  const NodePlace place{.datacenter = "berlin", .rack = "a"};
  EXPECT_EQ(distance_to_client(place, "berlin/a"), Distance::same_rack);
  EXPECT_EQ(distance_to_client(place, "a"), Distance::same_rack);  // as Metadata names it
  for (const char* rack : {"berlin", "berlin/b", "berlin/"})
    EXPECT_EQ(distance_to_client(place, rack), Distance::same_datacenter) << rack;
  for (const char* rack : {"b", "paris", "paris/a", "berlin2", "/a", ""})
    EXPECT_EQ(distance_to_client(place, rack), Distance::elsewhere) << rack;
}

}  // namespace asterism::log
