#include "engine/group/stored_map.h"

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
