#include "services/tables/schema/replay.h"

#include <gtest/gtest.h>

namespace asterism::tables {
namespace replay_test {

/// A metadata log from its beginning, with the table ks.t (k int PRIMARY KEY, v int).
class SchemaReplay : public testing::Test {
 protected:
  SchemaReplay() {
    std::vector<NodeInfo> nodes(2);
    for (uint32_t i = 0; i < nodes.size(); ++i) {
      nodes[i].id = NodeId{i + 1};
      nodes[i].place = {i == 0 ? "east" : "west", "rack1"};
    }
    EXPECT_TRUE(cluster_.apply(++index_, ClusterState::bootstrap_command(nodes, 4)));
    EXPECT_TRUE(apply(Schema::create_keyspace(keyspace("ks", {{"east", "1"}}))));
    EXPECT_TRUE(apply(Schema::create_table(table("t"))));
  }

  static Keyspace keyspace(const std::string& name, Replication factors) {
    factors["class"] = "NetworkTopologyStrategy";
    return {.name = name, .replication = std::move(factors), .tables = {}};
  }
  Column column(const std::string& name, const std::string& type, ColumnKind kind = ColumnKind::regular) const {
    return {.name = name, .type = DataType::parse(type, &schema_.types("ks")).value(), .kind = kind};
  }
  Table table(const std::string& name, const std::string& key_type = "int") const {
    Table made;
    made.keyspace = "ks";
    made.name = name;
    made.id = Bytes(16, 'i');
    made.columns = {column("k", key_type, ColumnKind::partition_key), column("v", "int")};
    return made;
  }
  static View view(const std::string& name) {
    View made;
    made.name = name;
    made.id = Bytes(16, 'w');
    made.partition_key = {"k"};
    made.selected = {"k", "v"};
    made.filters = {{.column = "k", .op = ViewFilter::Op::not_null, .values = {}}};
    return made;
  }
  Bytes add_column(const std::string& type) const {
    AlterTableCommand alter;
    alter.keyspace = "ks";
    alter.table = "t";
    alter.add = {column("added", type)};
    return Schema::alter_table(alter);
  }
  static Bytes add_field(const std::string& to, const std::string& type) {
    return Schema::alter_type({.keyspace = "ks", .name = to, .add = FieldDefinition{"added", type}});
  }
  static Bytes create_type(const std::string& name, const std::string& field) {
    return Schema::create_type({"ks", name, {{"x", field}}});
  }

  Result<Bytes> apply(const Bytes& command) { return schema_.apply(++index_, command); }
  void raise_to(FeatureLevel level) { ASSERT_TRUE(cluster_.apply(++index_, ClusterState::raise_level_command(level))); }
  void expect_refused_below(FeatureLevel level, const std::vector<Bytes>& commands) {
    raise_to(level - 1);
    for (const Bytes& command : commands) {
      const Result<Bytes> outcome = apply(command);
      EXPECT_TRUE(!outcome && outcome.error().code == ErrorCode::unsupported) << &command - commands.data();
    }
    raise_to(level);
    for (const Bytes& command : commands) {
      const Result<Bytes> outcome = apply(command);
      EXPECT_TRUE(outcome) << outcome.error().message;
    }
  }

  ClusterState cluster_;
  Schema schema_{cluster_};
  uint64_t index_ = 0;
};

TEST_F(SchemaReplay, UserTypes) {
  expect_refused_below(10, {create_type("p", "int"), add_field("p", "int"), Schema::drop_type("ks", "p")});
}

TEST_F(SchemaReplay, IndexesAndViews) {
  Table indexed = table("indexed"), viewed = table("viewed");
  indexed.indexes = {{.name = "restored_index", .column = "v"}};
  viewed.views = {view("restored_view")};
  expect_refused_below(11, {Schema::create_index(table("t"), {.name = "i", .column = "v"}),
                            Schema::change_view(ViewChange::create, table("t"), view("w")),
                            Schema::create_table(indexed), Schema::create_table(viewed)});
}

TEST_F(SchemaReplay, Vectors) {
  raise_to(10);
  ASSERT_TRUE(apply(create_type("vector", "int")));
  Table with_user_type = table("with_user_type");
  with_user_type.columns.push_back(column("vector", "frozen<vector>"));
  ASSERT_TRUE(apply(Schema::create_table(with_user_type)));
  expect_refused_below(11, {Schema::create_table(table("u", "vector<int, 1>")), add_column("set<vector<int, 1>>"),
                            create_type("u", "vector<int, 1>"), add_field("vector", "vector<int, 1>")});
}

TEST_F(SchemaReplay, DeepTypes) {
  raise_to(10);
  ASSERT_TRUE(apply(create_type("d2", "int")));
  for (int depth = 3; depth <= 16; ++depth)
    ASSERT_TRUE(apply(create_type(fmt::format("d{}", depth), fmt::format("frozen<d{}>", depth - 1))));
  ASSERT_TRUE(apply(Schema::create_table(table("deepest", "frozen<d16>"))));
  ASSERT_TRUE(apply(Schema::drop_table("ks", "deepest")));
  expect_refused_below(11, {create_type("d17", "frozen<d16>"), add_field("d2", "tuple<int>"), add_column("tuple<d16>"),
                            create_type("spelled", "tuple<tuple<tuple<tuple<tuple<tuple<tuple<tuple<int>>>>>>>>")});
}

TEST_F(SchemaReplay, LongNames) {
  expect_refused_below(18, {Schema::create_table(table(std::string(name_length_max + 1, 't'))),
                            Schema::change_view(ViewChange::create, table("t"), view(std::string(49, 'w')))});
}

TEST_F(SchemaReplay, AnotherReplicationHoldsAtOnce) {
  raise_to(16);
  ASSERT_FALSE(cluster_.shards_of("ks").empty());
  ASSERT_TRUE(apply(Schema::alter_keyspace(keyspace("ks", {{"east", "1"}, {"west", "1"}}))));
  for (const Shard* shard : cluster_.shards_of("ks")) {
    EXPECT_EQ(shard->replicas.size(), 2u);
    EXPECT_EQ(shard->epoch, Epoch{2});
  }
  ASSERT_TRUE(apply(Schema::alter_keyspace(keyspace("ks", {{"west", "1"}}))));
  for (const Shard* shard : cluster_.shards_of("ks")) EXPECT_EQ(shard->replicas.size(), 1u);
}

TEST_F(SchemaReplay, MembersThatAreDown) {
  EXPECT_FALSE(replay::abandons_down_members(16));
  EXPECT_TRUE(replay::abandons_down_members(17));
}

}  // namespace replay_test
}  // namespace asterism::tables
