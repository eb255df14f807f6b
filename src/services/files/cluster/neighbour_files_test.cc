#include "services/files/cluster/neighbour_files.h"

#include "services/files/cluster/test_cluster.h"

namespace asterism {
namespace neighbour_files_test {

Task<Status> put(FileAccess& files, std::string user, std::string path, Bytes content) {
  CO_TRY(const auto writer, co_await files.create(std::move(user), std::move(path), {}));
  CO_TRY_STATUS(co_await writer->write(std::move(content)));
  co_return co_await writer->close();
}

Task<Result<Bytes>> get(FileAccess& files, std::string path) {
  CO_TRY(const auto reader, co_await files.open("", std::move(path)));
  co_return co_await reader->read(0, FileAccess::read_bytes_max);
}

TEST(NeighbourFiles, AreWrittenAtOneNodeAndReadAtAnother) {
  TestCluster cluster(3);
  NeighbourFiles first(cluster.node(0).context(), cluster.files(0)), last(cluster.node(2).context(), cluster.files(2));
  ASSERT_TRUE(cluster.run(0, put(first, "ann", "/made/a", "abc")));
  const FileAccess::Info before = cluster.run(2, last.find("ann", "/made/a")).value();
  const FileAccess::Info after = cluster.run(2, last.write_at("ann", "/made/a", 5, "z")).value();
  EXPECT_EQ(after.id, before.id);
  EXPECT_NE(after.version, before.version);
  ASSERT_TRUE(cluster.run(0, first.rename("ann", "/made", "/moved", false)));
  EXPECT_EQ(cluster.run(2, get(last, "/moved/a")).value(), Bytes("abc\0\0z", 6));
  const FileAccess::Page page = cluster.run(2, last.list("bob", "/moved", "")).value();
  EXPECT_EQ(page.entries, (decltype(page.entries){{"a", after}}));
  EXPECT_FALSE(page.next);
}

TEST(NeighbourFiles, RejectAWriterOfAnEarlierEpoch) {
  TestCluster cluster(1);
  NeighbourFiles files(cluster.node(0).context(), cluster.files(0));
  const auto create = [&](std::string path, std::string writer, uint64_t epoch) {
    const FileAccess::Creation creation{.replace = true, .fence = {.writer = std::move(writer), .epoch = epoch}};
    return cluster.run(0, files.create("", std::move(path), creation));
  };
  const auto begun = create("/begun", "w", 5);
  ASSERT_TRUE(cluster.run(0, begun.value()->write("late")));
  ASSERT_TRUE(cluster.run(0, create("/a", "w", 6).value()->close()));
  EXPECT_EQ(cluster.run(0, begun.value()->close()).error().code, ErrorCode::wrong_epoch);
  EXPECT_EQ(cluster.run(0, get(files, "/begun")).value(), "");
  EXPECT_EQ(create("/a", "w", 5).error().code, ErrorCode::wrong_epoch);
  EXPECT_EQ(cluster.run(0, files.remove("", "/a", {.writer = "w", .epoch = 5})).error().code, ErrorCode::wrong_epoch);
  EXPECT_TRUE(cluster.run(0, files.remove("", "/a", {.writer = "other", .epoch = 1})));
}

TEST(NeighbourFiles, NeedThePermissionsOfTheirUser) {
  TestCluster cluster(1);
  NeighbourFiles files(cluster.node(0).context(), cluster.files(0));
  ASSERT_TRUE(cluster.run(0, put(files, "ann", "/own/a", "abc")));
  EXPECT_EQ(cluster.run(0, files.remove("bob", "/own/a")).error().code, ErrorCode::unauthorized);
  EXPECT_EQ(cluster.run(0, put(files, "ann", "/own/a", "")).error().code, ErrorCode::already_exists);
  EXPECT_TRUE(cluster.run(0, files.remove("", "/own")));
  EXPECT_EQ(cluster.run(0, files.find("ann", "/own/a")).error().code, ErrorCode::not_found);
}

}  // namespace neighbour_files_test
}  // namespace asterism
