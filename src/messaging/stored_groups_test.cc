#include "messaging/stored_groups.h"

#include <gtest/gtest.h>

namespace asterism::messaging {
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

TEST(StoredGroups, KeepTheLatestOffsets) {
  StoredGroups groups;
  ASSERT_TRUE(groups.apply(GroupChange{"g", 1, false, {}, {{topic, 0, 10, 1, "a"}, {topic, 1, 20, 1, ""}}}.encode()));
  ASSERT_TRUE(groups.apply(GroupChange{"g", 2, false, {}, {{topic, 0, 11, 2, "bb"}}}.encode()));
  const GroupOffset& offset = groups.find("g")->offsets.at({topic, 0});
  EXPECT_EQ(offset.offset, 11);
  EXPECT_EQ(offset.leader_epoch, 2);
  EXPECT_EQ(offset.metadata, "bb");
  EXPECT_EQ(groups.find("g")->changed_ms, 2);
  EXPECT_EQ(groups.find("other"), nullptr);
}

TEST(StoredGroups, AreGoneWithTheirLastOffsetAndMember) {
  StoredGroups groups;
  ASSERT_TRUE(groups.apply(GroupChange{"g", 1, false, {generation_of("m")}, {{topic, 0, 10, 1, "a"}}}.encode()));
  ASSERT_TRUE(groups.apply(GroupChange{"g", 2, false, {generation_of("")}, {}}.encode()));
  ASSERT_NE(groups.find("g"), nullptr);
  EXPECT_EQ(groups.find("g")->generation.number, 3);
  ASSERT_TRUE(groups.apply(GroupChange{"g", 3, false, {}, {{topic, 0, -1, -1, ""}}}.encode()));
  EXPECT_EQ(groups.find("g"), nullptr);
  EXPECT_EQ(groups.bytes(), 0u);
}

TEST(StoredGroups, KeepNegativeOffsetsThatClientsCommitted) {
  StoredGroups groups, restored;
  ASSERT_TRUE(groups.apply(GroupChange{"g", 1, false, {}, {{topic, 0, -2, -1, "", true}}}.encode()));
  ASSERT_TRUE(restored.restore(groups.snapshot()));
  EXPECT_EQ(restored.find("g")->offsets.at({topic, 0}).offset, -2);
  // Other offsets have no tagged field, as in earlier releases.
  EXPECT_TRUE(
      to_hex(GroupChange{"g", 1, false, {}, {{topic, 0, 7, 1, "a"}}}.encode()).ends_with("000000070000000102610000"));
}

TEST(StoredGroups, DoNotEndWhereTheyHaveChangedSince) {
  StoredGroups groups;
  ASSERT_TRUE(groups.apply(GroupChange{"g", 5, false, {}, {{topic, 0, 10, 1, ""}}}.encode()));
  ASSERT_TRUE(groups.apply(GroupChange{"g", 4, true, {}, {}}.encode()));
  EXPECT_NE(groups.find("g"), nullptr);
  ASSERT_TRUE(groups.apply(GroupChange{"g", 5, true, {}, {}}.encode()));
  EXPECT_EQ(groups.find("g"), nullptr);
  EXPECT_EQ(groups.bytes(), 0u);
}

TEST(StoredGroups, OpenLongerTextsThanAreTakenNow) {
  StoredGroups groups, restored;
  Generation generation = generation_of("m");
  generation.protocol_type = std::string(1 << 20, 'x');
  ASSERT_TRUE(groups.apply(GroupChange{"g", 1, false, {generation}, {{topic, 0, 10, 1, "a"}}}.encode()));
  ASSERT_TRUE(restored.restore(groups.snapshot()));
  EXPECT_EQ(restored.find("g")->generation.protocol_type, generation.protocol_type);
  EXPECT_EQ(restored.bytes(), groups.bytes());
}

TEST(StoredGroups, TakeLessInASnapshotThanInMemory) {
  StoredGroups groups;
  Generation generation = generation_of(std::string(1000, 'm'));
  generation.protocol_type = generation.protocol = generation.leader = std::string(1000, 'x');
  generation.members[0].client_id = generation.members[0].client_host = std::string(1000, 'c');
  generation.members[0].instance_id = std::string(1000, 'i');
  generation.members[0].protocols.push_back({std::string(1000, 'p'), {std::string(1000, 'd')}});
  GroupChange change{std::string(255, 'g'), 1, false, {generation}, {{topic, 0, 10, 1, std::string(1000, 'o')}}};
  ASSERT_TRUE(groups.apply(change.encode()));
  EXPECT_LE(groups.snapshot().size(), groups.bytes());
  EXPECT_LE(groups.bytes(), change.bytes());
  change.ends = true;
  ASSERT_TRUE(groups.apply(change.encode()));
  EXPECT_EQ(groups.bytes(), 0u);
}

TEST(StoredGroups, RefuseWhatIsMalformed) {
  StoredGroups groups;
  const Bytes change = GroupChange{"g", 5, false, {generation_of("m")}, {{topic, 0, 10, 1, "x"}}}.encode();
  for (size_t size = 0; size < change.size(); ++size) EXPECT_FALSE(groups.apply(change.substr(0, size)));
  EXPECT_FALSE(groups.restore(""));
  EXPECT_FALSE(groups.restore("\x02"));
  EXPECT_FALSE(groups.restore("\x01\x05xx"));
}

}  // namespace stored_groups_test
}  // namespace asterism::messaging
