#include "services/databases/shards/routing/layout.h"

#include <gtest/gtest.h>

namespace asterism::databases::shards::layout_test {

TEST(Layouts, FindATableUnlessTheSearchPathWouldDecide) {
  const Layout layout = Layout::parse(R"({"version": 3,
      "shards": [{"modulus": 2, "remainder": 0}, {"modulus": 4, "remainder": 1}, {"modulus": 4, "remainder": 3}],
      "tables": [{"schema": "a", "name": "t", "kind": "distributed", "key": "id", "type": "uuid"},
                 {"schema": "b", "name": "t", "kind": "local"}, {"schema": "a", "name": "r", "kind": "reference"}]})")
                            .value();
  EXPECT_EQ(layout.find("a", "t").value()->key_kind, KeyKind::uuid);
  EXPECT_EQ(layout.find("b", "t").value(), nullptr);
  EXPECT_EQ(layout.find("", "r").value()->kind, Table::Kind::reference);
  EXPECT_EQ(layout.find("b", "r").value(), nullptr);
  EXPECT_FALSE(layout.find("", "t"));
  EXPECT_EQ(layout.map.shard_of(6), 0U);
  EXPECT_EQ(layout.map.shard_of(5), 1U);
  EXPECT_EQ(layout.map.shard_of(7), 2U);
  for (const char* json : {"", "{", "[]", R"({"version": 1, "shards": []})"}) EXPECT_FALSE(Layout::parse(json)) << json;
}

}  // namespace asterism::databases::shards::layout_test
