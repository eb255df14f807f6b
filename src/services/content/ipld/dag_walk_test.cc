#include "services/content/ipld/dag_walk.h"

#include <gtest/gtest.h>

#include "services/content/ipld/dag_cbor.h"
#include "services/content/ipld/dag_pb.h"
#include "services/content/ipld/test_blocks.h"
#include "services/content/ipld/test_machine.h"

namespace asterism::content::dag_walk_test {

struct DagWalkTest : testing::Test {
  Cid node(char letter, const std::vector<Cid>& children = {}) {
    Node::List values{Node::integer(letter)};
    for (const Cid& child : children) values.push_back(Node::link(child));
    const Cid cid = blocks.add(codec::dag_cbor, encode_dag_cbor(Node::list(std::move(values))));
    letters[cid] = letter;
    return cid;
  }

  /// The letters of the visits, and then the code of an error.
  std::string walk(const Cid& root, DagWalkOptions options) {
    DagWalk dag(blocks, root, options);
    std::string seen;
    while (true) {
      const Result<std::optional<DagVisit>> visit = machine.run(dag.next());
      if (!visit) return seen + " " + to_string(visit.error().code);
      if (!*visit) return seen;
      seen += letters.at((*visit)->cid);
    }
  }

  TestMachine machine;
  TestBlocks blocks;
  std::map<Cid, char> letters;
  const Cid d = node('d'), c = node('c', {d}), b = node('b', {c}), a = node('a', {b, c, c});
};

TEST_F(DagWalkTest, GoesDepthFirstWithAndWithoutDuplicates) {
  EXPECT_EQ(walk(a, {}), "abcd");
  EXPECT_EQ(blocks.reads, (std::vector{a, b, c, d}));
  EXPECT_EQ(blocks.expected, (std::vector{b, c, c, d}));
  EXPECT_EQ(walk(a, {.unique = false}), "abcdcdcd");
}

TEST_F(DagWalkTest, GoesOnBelowABlockThatItFirstMetAtTheLimit) {
  EXPECT_EQ(walk(a, {.depth_max = 2}), "abcd");
  blocks.reads.clear();
  EXPECT_EQ(walk(a, {.unique = false, .depth_max = 1}), "abcc");
  EXPECT_EQ(blocks.reads, std::vector{a});
}

TEST_F(DagWalkTest, NamesTheParentAndItsLink) {
  const Cid root = blocks.add(codec::dag_pb, encode_dag_pb({.links = {{c, "x"}, {b, "y"}}}));
  DagWalk dag(blocks, root);
  std::vector<std::pair<std::optional<Cid>, std::string>> edges;
  while (const std::optional<DagVisit> visit = machine.run(dag.next()).value())
    edges.emplace_back(visit->parent, visit->name);
  EXPECT_EQ(edges, (decltype(edges){{std::nullopt, ""}, {root, "x"}, {c, ""}, {root, "y"}}));
}

TEST_F(DagWalkTest, FailsAtAMissingBlock) {
  blocks.blocks.erase(d.hash);
  EXPECT_EQ(walk(a, {}), "abc not_found");
}

TEST_F(DagWalkTest, RefusesToUnfoldADagOfRepeatedLinks) {
  Cid root = d;
  for (int level = 0; level < 80; ++level) root = node('x', {root, root});
  EXPECT_EQ(walk(root, {.unique = false}), " too_large");
  EXPECT_TRUE(blocks.reads.empty());
  EXPECT_EQ(walk(root, {}), std::string(80, 'x') + "d");
}

TEST(WalkStack, CountsTheBytesThatItHolds) {
  struct Label {
    size_t size() const { return WalkStack<int>::bytes_max / 3; }
  };
  struct Step {
    Label name;
  };
  WalkStack<Step> stack;
  EXPECT_TRUE(stack.push({{}, {}}));
  stack.pop();
  EXPECT_TRUE(stack.push({{}}));
  EXPECT_EQ(stack.push({{}}).error().code, ErrorCode::too_large);
}

}  // namespace asterism::content::dag_walk_test
