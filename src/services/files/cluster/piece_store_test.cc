#include "services/files/cluster/piece_store.h"

#include "engine/runtime/io.h"
#include "engine/runtime/timeout.h"
#include "engine/storage/test_rig.h"

namespace asterism {
namespace piece_store_test {

Bytes some_bytes(size_t size) {
  Bytes bytes(size, '\0');
  for (size_t i = 0; i < size; ++i) bytes[i] = static_cast<char>(i * 31 + i / 251);
  return bytes;
}

Task<void> store_piece(PieceStore& store, uint64_t piece, const Bytes& content, size_t step) {
  for (size_t at = 0; at < content.size(); at += step)
    must(co_await store.write(piece, at, pieces_of(content.substr(at, step))));
  must(co_await store.finish(piece));
}

TEST(PieceStore, ReadsWhatWasWrittenFromAnywhere) {
  TestRig rig;
  const Bytes content = some_bytes(100'001);
  rig.run([](Disk& disk, const Bytes& expected) -> Task<void> {
    PieceStore store(disk);
    co_await store_piece(store, 5000, expected, 7777);
    EXPECT_EQ(must(co_await store.size_of(5000)), expected.size());
    for (const size_t offset : {0, 1, 4095, 4096, 8191, 99'999, 100'000, 100'001, 200'000})
      for (const size_t size : {1, 4096, 10'000, 200'000}) {
        const Bytes part = offset < expected.size() ? expected.substr(offset, size) : Bytes();
        EXPECT_EQ(must(co_await store.read(5000, offset, size)), part) << offset << " " << size;
      }
    EXPECT_EQ(must(co_await store.folders()), std::vector<uint64_t>{1});
    EXPECT_EQ(must(co_await store.list(1)).front().piece, 5000u);
    must(co_await store.remove(5000));
    EXPECT_EQ((co_await store.read(5000, 0, 1)).error().code, ErrorCode::not_found);
  }(rig.disk(), content));
}

TEST(PieceStore, TakesTheNextBytesOnly) {
  TestRig rig;
  rig.run([](Disk& disk) -> Task<void> {
    PieceStore store(disk);
    EXPECT_EQ((co_await store.write(1, 10, pieces_of("x"))).error().code, ErrorCode::invalid_argument);
    must(co_await store.write(1, 0, pieces_of("abc")));
    EXPECT_EQ((co_await store.write(1, 2, pieces_of("x"))).error().code, ErrorCode::invalid_argument);
    EXPECT_EQ((co_await store.read(1, 0, 3)).error().code, ErrorCode::not_found) << "it is not finished";
    for (int i = 0; i <= PieceStore::idle_turns_max; ++i) co_await store.abandon_idle();
    EXPECT_FALSE(store.writes(1));
    EXPECT_EQ((co_await store.finish(1)).error().code, ErrorCode::not_found);
  }(rig.disk()));
}

TEST(PieceStore, APieceWhoseWriteWasCancelledIsAbandoned) {
  TestRig rig;
  rig.run([](Disk& disk) -> Task<void> {
    PieceStore store(disk);
    must(co_await store.write(1, 0, pieces_of("abc")));
    EXPECT_FALSE(co_await with_timeout(Duration(0), store.write(1, 3, pieces_of("def"))));
    EXPECT_FALSE(co_await store.finish(1)) << "what the file has is not known";
    for (int i = 0; i <= PieceStore::idle_turns_max; ++i) co_await store.abandon_idle();
    EXPECT_FALSE(store.writes(1));
    co_await store_piece(store, 1, "again", 5);
    EXPECT_EQ(must(co_await store.read(1, 0, 5)), "again");
  }(rig.disk()));
}

TEST(PieceStore, ALateWriteLeavesAFinishedPieceAlone) {
  TestRig rig;
  rig.run([](Disk& disk) -> Task<void> {
    PieceStore store(disk);
    co_await store_piece(store, 1, "whole", 5);
    EXPECT_EQ((co_await store.write(1, 0, pieces_of("late"))).error().code, ErrorCode::already_exists);
    EXPECT_EQ((co_await PieceStore(disk).write(1, 0, pieces_of("late"))).error().code, ErrorCode::already_exists);
    EXPECT_EQ(must(co_await store.read(1, 0, 10)), "whole");
  }(rig.disk()));
}

TEST(PieceStore, APieceThatAKillLeftUnsyncedIsMadeDurable) {
  TestRig rig;
  rig.run([](Disk& disk) -> Task<void> {
    PieceStore store(disk);
    co_await store_piece(store, 1, some_bytes(50'000), 50'000);
    const auto synced = must(co_await open(disk, "files/0/1", OpenMode::read));
    const auto unsynced = must(co_await open(disk, "files/0/2", OpenMode::create));
    must(co_await append(*unsynced, must(co_await read_at(*synced, 0, synced->size()))));
    must(co_await store.make_durable(2));
    EXPECT_FALSE(co_await store.make_durable(3));
  }(rig.disk()));
  rig.crash_and_restart(sim::Crash::power);
  rig.run([](Disk& disk) -> Task<void> {
    EXPECT_EQ(must(co_await PieceStore(disk).read(2, 0, 50'000)), some_bytes(50'000));
  }(rig.disk()));
}

TEST(PieceStore, AFinishedPieceOutlivesALossOfPower) {
  TestRig rig;
  const Bytes content = some_bytes(50'000);
  rig.run([](Disk& disk, const Bytes& expected) -> Task<void> {
    PieceStore store(disk);
    co_await store_piece(store, 1, expected, 50'000);
    must(co_await store.write(2, 0, pieces_of(expected)));
  }(rig.disk(), content));
  rig.crash_and_restart(sim::Crash::power);
  rig.run([](Disk& disk, const Bytes& expected) -> Task<void> {
    PieceStore store(disk);
    EXPECT_EQ(must(co_await store.read(1, 0, expected.size())), expected);
    EXPECT_FALSE(co_await store.read(2, 0, 1));
    co_await store_piece(store, 2, "again", 5);
    EXPECT_EQ(must(co_await store.read(2, 0, 10)), "again");
  }(rig.disk(), content));
}

TEST(PieceStore, NoDamageGoesUnnoticed) {
  const Bytes content = some_bytes(20'000);
  // Some bytes of the content, and all of the checksums and the trailer.
  for (uint64_t offset = 0; offset < 20'052; offset += offset < 20'000 ? 1000 : 1) {
    TestRig rig;
    rig.run([](Disk& disk, const Bytes& expected) -> Task<void> {
      PieceStore store(disk);
      co_await store_piece(store, 1, expected, 9000);
    }(rig.disk(), content));
    must(rig.files().corrupt("files/0/1", offset));
    rig.run([](Disk& disk, const Bytes& expected) -> Task<void> {
      PieceStore store(disk);
      const auto read = co_await store.read(1, 0, expected.size());
      EXPECT_FALSE(read);
      if (!read) EXPECT_EQ(read.error().code, ErrorCode::corrupt);
    }(rig.disk(), content));
  }
}

}  // namespace piece_store_test
}  // namespace asterism
