#include "services/files/piece_places.h"

#include <gtest/gtest.h>

namespace asterism {
namespace piece_places_test {

using Nodes = std::vector<NodeId>;
using Pieces = std::vector<uint64_t>;
using Lacking = std::vector<PiecePlaces::Lacking>;

TEST(PiecePlaces, KnowsWhoHasWhatAndWhatLacksCopies) {
  InMemoryMap map;
  PiecePlaces places(map);
  ASSERT_TRUE(places.put(1, {.bytes = 10, .copies = 3, .nodes = {NodeId{3}, NodeId{1}, NodeId{2}}}));
  ASSERT_TRUE(places.put(2, {.bytes = 20, .copies = 3, .nodes = {NodeId{1}, NodeId{2}}}));
  ASSERT_TRUE(places.put(3, {.bytes = 30, .copies = 3, .nodes = {NodeId{2}}}));
  EXPECT_EQ((*places.find(1))->nodes, (Nodes{NodeId{1}, NodeId{2}, NodeId{3}}));
  EXPECT_EQ(*places.held_by(NodeId{2}, 0, 10), (Pieces{1, 2, 3}));
  EXPECT_EQ(*places.held_by(NodeId{2}, 2, 1), (Pieces{2}));
  EXPECT_EQ(*places.holders(), (Nodes{NodeId{1}, NodeId{2}, NodeId{3}}));
  EXPECT_EQ(*places.lacking({}, 10), (Lacking{{1, 3}, {2, 2}})) << "the most endangered comes first";

  ASSERT_TRUE(places.add_copy(2, NodeId{3}));
  ASSERT_TRUE(places.remove_copy(1, NodeId{1}, true));
  ASSERT_TRUE(places.remove_copy(3, NodeId{2}, true));
  EXPECT_EQ(*places.lacking({}, 10), (Lacking{{1, 3}, {2, 1}}));
  EXPECT_EQ(*places.lacking({1, 4}, 10), (Lacking{{2, 1}}));
  EXPECT_EQ(*places.held_by(NodeId{2}, 0, 10), (Pieces{1, 2, 3})) << "the last copy stays known";
  ASSERT_TRUE(places.remove_copy(3, NodeId{2}, false));
  EXPECT_TRUE((*places.find(3))->nodes.empty());

  for (const uint64_t piece : {1, 2, 3}) ASSERT_TRUE(places.put(piece, {}));
  ASSERT_TRUE(places.add_copy(1, NodeId{1}));
  EXPECT_EQ(map.size(), 0u);
}

TEST(PiecePlaces, IdsAreNeverGivenTwice) {
  InMemoryMap map;
  EXPECT_EQ(*PiecePlaces(map).take_ids(100), 1u);
  EXPECT_EQ(*PiecePlaces(map).take_ids(5), 101u);
  EXPECT_EQ(*PiecePlaces(map).take_ids(1), 106u);
  EXPECT_EQ(*PiecePlaces(map).take_ids(1, 500), 500u);
  EXPECT_EQ(*PiecePlaces(map).take_ids(1, 500), 501u);
}

}  // namespace piece_places_test
}  // namespace asterism
