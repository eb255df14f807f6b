#include "engine/group/stored_map.h"

#include <random>

#include "engine/group/frozen_map.h"
#include "engine/runtime/one_shot.h"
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
  map.checkpoint();
}

using Contents = std::map<Bytes, Bytes>;

Contents contents_of(const OrderedMap& map, BytesView from = "", BytesView to = "\xff") {
  Contents all;
  must(map.scan(from, to, [&](BytesView key, BytesView value) { return all.emplace(key, value).second; }));
  return all;
}

TEST(StoredMap, ReadsSeeHeldAndStoredChangesAlike) {
  for (uint32_t seed = 1; seed <= 10; ++seed) {
    TestRig rig;
    rig.run([](TestRig& on, std::mt19937 random) -> Task<void> {
      const auto store = co_await open_small_store(on);
      StoredMap map(*store, ShardId{1});
      Contents model, at_checkpoint;
      const auto any_key = [&] { return fmt::format("{:03}", random() % 200); };
      for (int step = 0; step < 1500; ++step) {
        const Bytes key = any_key(), value = std::to_string(step);
        const uint32_t choice = random() % 100;
        if (choice < 60) {
          must(model.contains(key) || choice < 20 ? map.write(key, value) : map.add(key, value));
          model[key] = value;
        } else if (choice < 90) {
          must(map.write(key, std::nullopt));
          model.erase(key);
        } else if (choice < 93) {
          // So many removals in a row are remembered as an empty range.
          for (int number = std::stoi(key); number < std::stoi(key) + 50; ++number) {
            must(map.write(fmt::format("{:03}", number), std::nullopt));
            model.erase(fmt::format("{:03}", number));
          }
        } else if (choice < 99) {
          map.commit(map.applied() + 1);
          EXPECT_EQ(contents_of(FrozenMap(*store, ShardId{1}, map)), model);
          at_checkpoint = model;
        } else {
          map.drop_changes();
          model = at_checkpoint;
        }
        const Bytes from = any_key(), to = std::max(from, any_key());
        EXPECT_EQ(contents_of(map, from, to), Contents(model.lower_bound(from), model.lower_bound(to))) << step;
        EXPECT_EQ(must(map.get(from)), model.contains(from) ? std::optional(model[from]) : std::nullopt) << step;
      }
      co_await sleep_for(10s);
    }(rig, std::mt19937(seed)));
  }
}

TEST(StoredMap, HoldsBoundedMemoryAndWritesNothingOfAKeyThatCameAndWent) {
  TestRig rig;
  rig.run([](TestRig& on) -> Task<void> {
    const auto store = co_await open_small_store(on);
    StoredMap map(*store, ShardId{1}), other(*store, ShardId{2});
    for (int i = 0; i < 10'000; ++i) {
      must(map.add(std::to_string(i), Bytes(1000, 'v')));
      map.commit(map.applied() + 1);
      must(map.write(std::to_string(i), std::nullopt));
      must(other.write("hot", Bytes(1000, 'v')));
      other.commit(other.applied() + 1);
    }
    EXPECT_FALSE(map.holds_changes());
    auto stored = store->map().iterate();
    stored.seek_first();
    EXPECT_FALSE(stored.valid());

    for (int i = 0; i < 2000; ++i) {
      StoredMap& each = i % 2 == 0 ? map : other;
      must(each.write(std::to_string(i), Bytes(1000, 'v')));
      each.commit(each.applied() + 1);
      EXPECT_FALSE(store->holds_too_much());
    }
    co_await sleep_for(10s);
  }(rig));
}

TEST(StoredMap, WhatAFailedStoreRefusesIsStillRead) {
  TestRig rig;
  rig.run([](TestRig& on) -> Task<void> {
    const auto store = co_await open_small_store(on);
    StoredMap map(*store, ShardId{1}), other(*store, ShardId{2});
    for (const char* key : {"b", "c", "d"}) must(map.write(key, "stored"));
    map.commit(map.applied() + 1);
    map.checkpoint();
    for (const char* key : {"a", "c", "e"}) must(map.write(key, "held"));
    must(map.write("b", std::nullopt));
    map.commit(map.applied() + 1);

    on.files().set_capacity(on.files().used_bytes());
    write_entry(other, 1000);
    EXPECT_FALSE(co_await async<void>([&](auto done) { other.sync(std::move(done)); }));
    EXPECT_FALSE(co_await async<void>([&](auto done) { map.sync(std::move(done)); }));
    const Contents all{{"a", "held"}, {"c", "held"}, {"d", "stored"}, {"e", "held"}};
    EXPECT_EQ(contents_of(map), all);
    const FrozenMap frozen(*store, ShardId{1}, map);
    EXPECT_EQ(contents_of(frozen), all);
    EXPECT_EQ(must(frozen.get("b")), std::nullopt);
    EXPECT_EQ(must(frozen.get("c")), "held");
  }(rig));
}

TEST(StoredMap, ScansPassHeldRemovalsOnce) {
  TestRig rig;
  rig.run([](TestRig& on) -> Task<void> {
    const auto store = co_await open_small_store(on);
    StoredMap map(*store, ShardId{1});
    const auto work_of_draining = [&](int count) {
      for (int i = 0; i < count; ++i) must(map.write(fmt::format("{:05}", i), ""));
      const uint64_t before = thread_work.counted;
      for (int i = 0; i < count; ++i) {
        Bytes first;
        must(map.scan("", "\xff", [&](BytesView key, BytesView) { return (first = key).empty(); }));
        must(map.write(first, std::nullopt));
      }
      EXPECT_EQ(contents_of(map), Contents());
      return thread_work.counted - before;
    };
    const uint64_t few = work_of_draining(300);
    EXPECT_LT(work_of_draining(3000), 11 * few);
  }(rig));
}

TEST(StoredMap, ScansPassTheTombstonesBetweenAFewKeysOnce) {
  TestRig rig;
  rig.run([](TestRig& on) -> Task<void> {
    const auto store = co_await open_small_store(on);
    StoredMap map(*store, ShardId{1});
    const auto write_all = [&](const std::optional<Bytes>& value) {
      for (int i = 0; i < 20'000; ++i) must(map.write(fmt::format("{:05}", i), i == 5 || i == 9000 ? "left" : value));
      map.commit(map.applied() + 1);
      map.checkpoint();
    };
    write_all("v");
    write_all(std::nullopt);
    Contents left{{"00005", "left"}, {"09000", "left"}};
    const auto work_of_scan = [&] {
      const uint64_t before = thread_work.counted;
      EXPECT_EQ(contents_of(map), left);
      return thread_work.counted - before;
    };
    const uint64_t first = work_of_scan();
    EXPECT_LT(work_of_scan(), first / 10);
    for (const char* key : {"04000", "15000", "19999"}) {
      must(map.write(key, left[key] = "new"));
      map.commit(map.applied() + 1);
      map.checkpoint();
      work_of_scan();
    }
  }(rig));
}

TEST(StateStore, WritesBlobFilesAgainWhenMostOfTheirValuesAreDeleted) {
  TestRig rig;
  rig.run([](TestRig& on) -> Task<void> {
    const auto store = co_await open_small_store(on);
    StoredMap map(*store, ShardId{1});
    constexpr size_t rounds = 40, values = 8;
    const auto write_and_sync = [&](size_t round, size_t first, std::optional<Bytes> value) -> Task<void> {
      for (size_t i = first; i < values; ++i) must(map.write(fmt::format("{} {}", round, i), value));
      map.commit(map.applied() + 1);
      must(co_await async<void>([&](auto done) { map.sync(std::move(done)); }));
    };
    // One value of each file stays.
    for (size_t round = 0; round < rounds; ++round) {
      co_await write_and_sync(round, 0, Bytes(StateStore::blob_bytes_min, 'v'));
      co_await write_and_sync(round, 1, std::nullopt);
      co_await sleep_for(10s);
    }
    EXPECT_EQ(contents_of(map).size(), rounds);
    EXPECT_LT(store->map().file_bytes(), rounds * values * StateStore::blob_bytes_min / 2);
    co_await sleep_for(100s);
  }(rig));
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
    co_await in_slices([&] { has_parts = store->begin_parts(true); });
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
