#include "services/log/groups/stored_groups.h"

#include <gtest/gtest.h>

#include "engine/runtime/sim/seeded_random.h"
#include "services/log/groups/test_released_groups.h"

namespace asterism::log {
namespace stored_groups_test {

constexpr kafka::Uuid topic{1, 2};

Generation generation_of(const std::string& member) {
  Generation generation{3, "consumer", "range", member, {}};
  if (member.empty()) return generation;
  generation.members.emplace_back();
  generation.members[0].id = member;
  generation.members[0].assignment.bytes = "partitions";
  return generation;
}

/// Counts the records that are read.
struct CountingMap final : InMemoryMap {
  mutable size_t reads = 0;

  Result<std::optional<Bytes>> get(BytesView key) const override {
    ++reads;
    return InMemoryMap::get(key);
  }
  Status scan(BytesView from, BytesView to, const Visit& visit) const override {
    return InMemoryMap::scan(from, to, [&](BytesView key, BytesView value) {
      ++reads;
      return visit(key, value);
    });
  }
};

struct Groups : StoredGroups {
  CountingMap map;

  Groups() : StoredGroups(map) {}
  bool change(GroupChange made) { return apply(made.encode()).has_value(); }
  bool has(std::string_view id) const { return find(id).value().has_value(); }
  size_t bytes() const { return static_cast<size_t>(sizes()->group_bytes + sizes()->offset_bytes); }
};

TEST(StoredGroups, KeepTheLatestOffsets) {
  Groups groups;
  ASSERT_TRUE(groups.change({"g", 1, false, {}, {{topic, 0, 10, 1, "a"}, {topic, 1, 20, 1, ""}}}));
  ASSERT_TRUE(groups.change({"g", 2, false, {}, {{topic, 0, 11, 2, "bb"}}}));
  const GroupOffset offset = groups.offset("g", {topic, 0})->value();
  EXPECT_EQ(offset.offset, 11);
  EXPECT_EQ(offset.leader_epoch, 2);
  EXPECT_EQ(offset.metadata, "bb");
  EXPECT_EQ(groups.find("g")->value().changed_ms, 2);
  EXPECT_FALSE(groups.has("other"));
}

TEST(StoredGroups, AreGoneWithTheirLastOffsetAndMember) {
  Groups groups;
  ASSERT_TRUE(groups.change({"g", 1, false, {generation_of("m")}, {{topic, 0, 10, 1, "a"}}}));
  ASSERT_TRUE(groups.change({"g", 2, false, {generation_of("")}, {}}));
  EXPECT_EQ(groups.generation("g")->number, 3);
  ASSERT_TRUE(groups.change({"g", 3, false, {}, {{topic, 0, -1, -1, ""}}}));
  EXPECT_EQ(groups.map.size(), 0u);
}

TEST(StoredGroups, KeepNegativeOffsetsThatClientsCommitted) {
  Groups groups;
  ASSERT_TRUE(groups.change({"g", 1, false, {}, {{topic, 0, -2, -1, "", true}}}));
  EXPECT_EQ(groups.offset("g", {topic, 0})->value().offset, -2);
  // Other offsets have no tagged field, as in earlier releases.
  EXPECT_TRUE(
      to_hex(GroupChange{"g", 1, false, {}, {{topic, 0, 7, 1, "a"}}}.encode()).ends_with("000000070000000102610000"));
}

using enum TransactionStep::Kind;

GroupChange step(TransactionStep::Kind kind, int64_t number, std::vector<GroupOffset> offsets = {}) {
  return {"g", 1, false, {}, std::move(offsets), {{.kind = kind, .producer = 7, .number = number}}};
}

int64_t committed(const Groups& groups, int32_t partition) {
  return groups.offset("g", {topic, partition})->value_or(GroupOffset()).offset;
}

TEST(StoredGroups, HoldOffsetsUntilTheirTransactionEnds) {
  Groups groups;
  ASSERT_TRUE(groups.change(step(hold, 1, {{topic, 0, 10, 1, ""}, {topic, 1, 20, 1, ""}})));
  ASSERT_TRUE(groups.change(step(hold, 1, {{topic, 0, 11, 1, ""}})));
  EXPECT_EQ(committed(groups, 0), -1);
  EXPECT_EQ(groups.held_places(**groups.find("g"))->size(), 2u);
  ASSERT_TRUE(groups.change(step(commit, 1)));
  EXPECT_EQ(committed(groups, 0), 11);
  EXPECT_EQ(committed(groups, 1), 20);
  const size_t bytes = groups.bytes();

  ASSERT_TRUE(groups.change(step(hold, 2, {{topic, 0, 12, 1, ""}})));
  ASSERT_TRUE(groups.change(step(commit, 1)));  // once more, and late
  EXPECT_EQ(groups.held_places(**groups.find("g"))->size(), 1u);
  ASSERT_TRUE(groups.change(step(abort, 2)));
  EXPECT_EQ(committed(groups, 0), 11);
  EXPECT_TRUE(groups.held_places(**groups.find("g"))->empty());
  EXPECT_EQ(groups.bytes(), bytes);
}

TEST(StoredGroups, PreferALaterCommitToWhatATransactionHolds) {
  Groups groups;
  ASSERT_TRUE(groups.change(step(hold, 1, {{topic, 0, 10, 1, ""}, {topic, 1, 20, 1, ""}})));
  ASSERT_TRUE(groups.change({"g", 2, false, {}, {{topic, 0, 5, 1, ""}}}));
  ASSERT_TRUE(groups.change(step(commit, 1)));
  EXPECT_EQ(committed(groups, 0), 5);
  EXPECT_EQ(committed(groups, 1), 20);
}

TEST(StoredGroups, EndWithWhatTransactionsHold) {
  Groups groups;
  ASSERT_TRUE(groups.change(step(hold, 1, {{topic, 0, 10, 1, ""}})));
  ASSERT_TRUE(groups.change({"g", 2, true, {}, {}}));
  ASSERT_TRUE(groups.change(step(commit, 1)));
  EXPECT_FALSE(groups.has("g"));
  EXPECT_EQ(groups.bytes(), 0u);
}

TEST(StoredGroups, DoNotEndWhereTheyHaveChangedSince) {
  Groups groups;
  ASSERT_TRUE(groups.change({"g", 5, false, {}, {{topic, 0, 10, 1, ""}}}));
  ASSERT_TRUE(groups.change({"g", 4, true, {}, {}}));
  EXPECT_TRUE(groups.has("g"));
  ASSERT_TRUE(groups.change({"g", 5, true, {}, {}}));
  EXPECT_EQ(groups.map.size(), 0u);
}

TEST(StoredGroups, OpenLongerTextsThanAreTakenNow) {
  Groups groups, restored;
  Generation generation = generation_of("m");
  generation.protocol_type = std::string(1 << 20, 'x');
  ASSERT_TRUE(groups.change({"g", 1, false, {generation}, {{topic, 0, 10, 1, "a"}}}));
  ASSERT_TRUE(restored.import_blob(blob_of(groups)));
  EXPECT_EQ(restored.generation("g")->protocol_type, generation.protocol_type);
}

TEST(StoredGroups, TakeLessInABlobThanTheyCount) {
  Groups groups;
  Generation generation = generation_of(std::string(1000, 'm'));
  generation.protocol_type = generation.protocol = generation.leader = std::string(1000, 'x');
  generation.members[0].client_id = generation.members[0].client_host = std::string(1000, 'c');
  generation.members[0].instance_id = std::string(1000, 'i');
  generation.members[0].protocols.push_back({std::string(1000, 'p'), {std::string(1000, 'd')}});
  const GroupChange change{std::string(255, 'g'), 1, false, {generation}, {{topic, 0, 10, 1, std::string(1000, 'o')}}};
  ASSERT_TRUE(groups.change(change));
  EXPECT_LE(blob_of(groups).size(), groups.bytes());
  EXPECT_EQ(groups.bytes(), change.bytes());
}

TEST(StoredGroups, RefuseWhatIsMalformed) {
  Groups groups;
  const Bytes change = GroupChange{"g", 5, false, {generation_of("m")}, {{topic, 0, 10, 1, "x"}}}.encode();
  for (size_t size = 0; size < change.size(); ++size) EXPECT_FALSE(groups.apply(change.substr(0, size)));
  EXPECT_FALSE(groups.import_blob(""));
  EXPECT_FALSE(groups.import_blob("\x02"));
  EXPECT_FALSE(groups.import_blob("\x01\x05xx"));
  EXPECT_EQ(groups.map.size(), 0u);
}

TEST(StoredGroups, ReadTheReleasedSnapshot) {
  Groups groups;
  ASSERT_TRUE(groups.import_blob(released_snapshot()));
  EXPECT_EQ(groups.ids_with_members().value(), std::vector<std::string>{"busy"});
  const Generation::Member member = groups.generation("busy")->members.at(0);
  EXPECT_EQ(member.instance_id, "static");
  EXPECT_EQ(member.assignment.bytes, "partitions");
  EXPECT_EQ(groups.offset("busy", {topic, 0})->value().metadata, "text");
  EXPECT_EQ(groups.offset("idle", {topic, 0})->value().offset, 20);
  EXPECT_EQ(groups.offset("idle", {topic, 1})->value().offset, -2);
  EXPECT_EQ(groups.find("idle")->value().changed_ms, 2000);
  EXPECT_EQ(to_hex(blob_of(groups)), to_hex(released_snapshot()));
  ReleasedGroups model;
  model.restore(released_snapshot());
  EXPECT_EQ(to_hex(model.snapshot()), to_hex(released_snapshot()));
}

TEST(StoredGroups, ReadNoMoreThanTheyAreAskedFor) {
  Groups groups;
  GroupChange large{"large", 1, false, {generation_of("m")}, {}};
  for (int32_t i = 0; i < 1000; ++i) {
    large.offsets.push_back({topic, i, 1, 1, ""});
    ASSERT_TRUE(groups.change({std::to_string(i), 1, false, {}, {{topic, 0, 1, 1, ""}}}));
  }
  ASSERT_TRUE(groups.change(large));
  const auto reads_of = [&](auto work) {
    groups.map.reads = 0;
    EXPECT_TRUE(work());
    return groups.map.reads;
  };
  EXPECT_LE(reads_of([&] { return groups.change({"large", 2, false, {}, {{topic, 7, 2, 1, "longer"}}}); }), 3u);
  EXPECT_EQ(reads_of([&] { return groups.offset("large", {topic, 7}); }), 1u);
  EXPECT_EQ(reads_of([&] { return groups.offsets("1"); }), 1u);
  EXPECT_EQ(reads_of([&] { return groups.offsets("large", {topic, 500}, 10); }), 10u);
  EXPECT_EQ(reads_of([&] { return groups.groups("5", 10); }), 10u);
  EXPECT_EQ(reads_of([&] { return groups.ids_with_members(); }), 1u);
  EXPECT_EQ(reads_of([&] { return groups.generation("large"); }), 2u);
}

TEST(StoredGroups, AgreeWithTheReleasedOnesAfterEveryChange) {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    sim::SeededRandom random(seed);
    ReleasedGroups model;
    Groups groups;
    for (int step = 0; step < 300; ++step) {
      const Bytes change = random_group_change(random);
      model.apply(change);
      ASSERT_TRUE(groups.apply(change));
      const Bytes snapshot = model.snapshot();
      ASSERT_TRUE(blob_of(groups) == snapshot) << "seed " << seed << ", step " << step;
      // Neither a size nor a key is left over from earlier changes.
      Groups fresh;
      ASSERT_TRUE(fresh.import_blob(snapshot));
      ASSERT_EQ(groups.bytes(), fresh.bytes()) << "seed " << seed << ", step " << step;
      ASSERT_EQ(groups.map.size(), fresh.map.size()) << "seed " << seed << ", step " << step;
    }
  }
}

}  // namespace stored_groups_test
}  // namespace asterism::log
