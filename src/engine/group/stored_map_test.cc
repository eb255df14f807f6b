#include "engine/group/stored_map.h"

#include "engine/group/frozen_map.h"
#include "engine/runtime/slices.h"
#include "engine/storage/test_rig.h"

namespace asterism::group {
namespace {

Task<std::unique_ptr<StateStore>> open_small_store(TestRig& rig) {
  KeyValueStore::Options options;
  options.memtable_bytes = 256 << 10;
  options.background_compaction = false;
  co_return must(co_await StateStore::open(rig.disk(), rig.executor(), std::move(options)));
}

void write_entry(StoredMap& map, size_t bytes) {
  must(map.write(std::to_string(map.applied().value), Bytes(bytes, 'v')));
  map.commit(map.applied() + 1);
}

TEST(StoredMap, OnlyHeavyWritersWaitForALaggingFlush) {
  TestRig rig;
  rig.run([](TestRig& on) -> Task<void> {
    const auto store = co_await open_small_store(on);
    StoredMap heavy(*store, ShardId{1}), light(*store, ShardId{2});
    write_entry(heavy, 1 << 20);
    write_entry(light, 100);
    EXPECT_TRUE(heavy.must_wait(100));
    EXPECT_FALSE(light.must_wait(100));
    EXPECT_TRUE(light.must_wait(1 << 20));

    co_await sleep_for(10s);
    EXPECT_FALSE(heavy.must_wait(1 << 20));
    write_entry(light, 1 << 20);
    EXPECT_FALSE(heavy.must_wait(100));
    EXPECT_TRUE(light.must_wait(100));
    co_await sleep_for(10s);
  }(rig));
}

TEST(FrozenMap, ScansGiveWayToEachOtherAmongDeletedKeys) {
  TestRig rig;
  rig.run([](TestRig& on) -> Task<void> {
    const auto store = co_await open_small_store(on);
    StoredMap map(*store, ShardId{1});
    const auto write_all = [&](char first, auto value_of) {
      for (int i = 0; i <= 3000; ++i) must(map.write(fmt::format("{}{:04}", first, i), value_of(i)));
      map.commit(map.applied() + 1);
    };
    const auto every_thousandth = [](int i) { return i % 1000 == 0 ? std::optional<Bytes>("v") : std::nullopt; };
    for (const char first : {'a', 'b'}) write_all(first, every_thousandth);
    const FrozenMap frozen(*store, ShardId{1}, map);
    write_all('a', [](int) { return Bytes("later"); });

    on.executor().set_slice_work(1);
    std::string seen;
    const auto scan = [&](BytesView from, BytesView to) {
      must(frozen.scan(from, to, [&](BytesView key, BytesView value) {
        seen += fmt::format("{}{} ", key.substr(0, 2), value);
        return true;
      }));
      must(frozen.status());
    };
    TaskGroup scans(on.executor());
    scans.spawn(in_slices([&] { scan("a", "b"); }));
    scans.spawn(in_slices([&] { scan("b", "c"); }));
    co_await scans.join();
    for (const char* key : {"a0v", "a1v", "a2v", "a3v", "b0v", "b1v", "b2v", "b3v"})
      EXPECT_TRUE(seen.contains(key)) << seen;
    EXPECT_EQ(seen.size(), 8u * 4);
    EXPECT_LT(seen.find("b0"), seen.find("a1")) << "the first scan has not given way";
    co_await sleep_for(10s);
  }(rig));
}

TEST(StoredMap, AChangeInPartsGetsATurnBetweenFlushes) {
  TestRig rig;
  rig.run([](TestRig& on) -> Task<void> {
    const auto store = co_await open_small_store(on);
    bool keeps_flushing = true;
    std::function<void(const Status&)> flush_again;
    flush_again = [&](const Status&) {
      if (keeps_flushing) store->sync(flush_again);
    };
    flush_again({});
    while (store->flushes() < 3) co_await sleep_for(1ms);

    bool has_parts = false;
    co_await in_slices([&] { has_parts = store->begin_parts(); });
    EXPECT_TRUE(has_parts);
    const uint64_t flushes = store->flushes();
    co_await sleep_for(100ms);
    EXPECT_EQ(store->flushes(), flushes);
    if (has_parts) store->end_parts();
    keeps_flushing = false;
    co_await sleep_for(10s);
    EXPECT_EQ(store->flushes(), flushes + 1);
  }(rig));
}

}  // namespace
}  // namespace asterism::group
