#include <gtest/gtest.h>

#include "services/files/names.h"

namespace asterism::names_clones_test {

const Names::Caller root{
    .user = "root", .groups = {}, .administrator = true, .now = {1}, .format = Names::clones_format};
const Names::Caller ann{
    .user = "ann", .groups = {}, .administrator = false, .now = {1}, .format = Names::clones_format};
const std::string services(Names::services_path);
const std::string packs = services + "/packs";

Content of_pieces(std::initializer_list<uint64_t> ids) {
  Content content;
  for (const uint64_t id : ids) content.append({.bytes = 100, .piece = id});
  return content;
}

class NamesClones : public testing::Test {
 protected:
  void SetUp() override { ASSERT_TRUE(names.make_file(root, "/file", 0644, of_pieces({1, 2}))); }

  std::vector<uint64_t> released() {
    while (names.sweep(10).value()) {
    }
    std::vector<uint64_t> ids;
    const auto pieces = names.released(10);
    for (const Names::Piece& piece : pieces.value()) ids.push_back(piece.id);
    return ids;
  }

  InMemoryMap map;
  Names names{map, 01777};
};

TEST_F(NamesClones, APieceGoesWithItsLastFile) {
  EXPECT_EQ(names.clone(ann, "/file", packs + "/a").value(), names.find(root, "/file").value());
  ASSERT_TRUE(names.write(root, "/file", of_pieces({2, 3})));
  EXPECT_EQ(names.read(root, packs + "/a").value(), of_pieces({1, 2}));
  EXPECT_TRUE(released().empty());
  ASSERT_TRUE(names.remove(root, packs + "/a", false));
  EXPECT_EQ(released(), std::vector<uint64_t>{1});
  ASSERT_TRUE(names.remove(root, "/file", false));
  EXPECT_EQ(released(), (std::vector<uint64_t>{1, 2, 3}));
}

TEST_F(NamesClones, ClonesThatAreSweptTogetherEachCount) {
  for (const std::string name : {"/a", "/b", "/c"}) ASSERT_TRUE(names.clone(ann, "/file", packs + name));
  ASSERT_TRUE(names.remove(root, "/file", false));
  EXPECT_TRUE(released().empty());
  ASSERT_TRUE(names.remove(root, packs, true));
  EXPECT_EQ(released(), (std::vector<uint64_t>{1, 2}));
}

TEST_F(NamesClones, ARefusedCloneSharesNothing) {
  ASSERT_TRUE(names.clone(ann, "/file", packs + "/a"));
  EXPECT_EQ(names.clone(ann, "/file", packs + "/a").error().code, ErrorCode::already_exists);
  EXPECT_EQ(names.clone(ann, "/file", "/elsewhere").error().code, ErrorCode::invalid_argument);
  ASSERT_TRUE(names.set_mode(root, "/file", 0600));
  EXPECT_EQ(names.clone(ann, "/file", packs + "/b").error().code, ErrorCode::unauthorized);
  ASSERT_TRUE(names.remove(root, packs + "/a", false));
  EXPECT_FALSE(names.is_shared(1).value());
}

TEST_F(NamesClones, UsersNeitherSeeNorReachTheFilesOfServices) {
  EXPECT_EQ(names.make_file(root, services, 0644, {}).error().code, ErrorCode::not_found);
  ASSERT_TRUE(names.clone(ann, "/file", packs + "/a"));
  EXPECT_EQ(names.list(root, "/", "", 10).value().entries.size(), 1U);
  EXPECT_EQ(names.find(root, "/").value().children, 1U);
  const uint64_t id = names.find(root, packs + "/a").value().id;
  EXPECT_EQ(names.path_of(id).value(), packs + "/a");
  EXPECT_EQ(names.find(ann, packs).error().code, ErrorCode::unauthorized);
  EXPECT_EQ(names.read(ann, Names::path_by_id(id)).error().code, ErrorCode::unauthorized);
  EXPECT_FALSE(names.remove(root, services, true));
  EXPECT_FALSE(names.rename(root, services, "/visible", false));
}

}  // namespace asterism::names_clones_test
