#include "services/tables/replica/replica_test.h"

#include <deque>
#include <map>
#include <set>

#include "engine/runtime/sim/seeded_random.h"
#include "services/tables/defects.h"
#include "services/tables/replica/merge_results.h"
#include "services/tables/replica/read_page.h"
#include "services/tables/replica/table_service.h"

namespace asterism::tables {
namespace replica_test {

using namespace replica_test;

TEST(Replica, ReadsSlicesInBothDirectionsWithLimits) {
  Rig rig;
  rig.run(rig.open());
  rig.run([](Rig& r) -> Task<void> {
    for (int i = 0; i < 100; ++i) must(co_await r.replica->write(mutation_of("k", i, "v", 1)));
  }(rig));
  ReadCommand command = whole("k");
  EXPECT_EQ(rows_of(*rig.read(command)), numbers(0, 100));
  command.reversed = true;
  EXPECT_EQ(rows_of(*rig.read(command)), numbers(0, 100, true));
  for (bool reversed : {false, true}) {
    command = whole("k");
    command.reversed = reversed;
    command.slices = {{clustering(10), clustering(20)}, {clustering(30), clustering(35)}, {clustering(95), {}}};
    std::vector<int> expected = numbers(10, 20);
    for (int i : numbers(30, 35)) expected.push_back(i);
    for (int i : numbers(95, 100)) expected.push_back(i);
    if (reversed) std::ranges::reverse(expected);
    for (uint32_t limit : {1u, 3u, 7u, 100u}) {
      std::vector<int> got;
      ReadCommand page = command;
      page.row_limit = limit;
      for (int pages = 0; pages < 100; ++pages) {
        auto result = rig.read(page);
        ASSERT_TRUE(result);
        const auto rows = rows_of(*result);
        EXPECT_LE(rows.size(), limit);
        got.insert(got.end(), rows.begin(), rows.end());
        if (result->complete) break;
        page = resume(page, result->next);
      }
      EXPECT_EQ(got, expected) << limit << (reversed ? " reversed" : "");
    }
  }
  command = whole("nothing");
  EXPECT_TRUE(rig.read(command)->partitions.empty());
}

TEST(Replica, ReadsRangesOfPartitionsPageByPage) {
  Rig rig;
  rig.run(rig.open());
  rig.run([](Rig& r) -> Task<void> {
    for (int p = 1; p <= 20; ++p)
      for (int i = 0; i < p; ++i) must(co_await r.replica->write(mutation_of(Bytes(p, 'k'), i, "v", 1)));
  }(rig));
  for (uint32_t limit : {1u, 4u, 50u, 1000u}) {
    ReadCommand command;
    command.table = table;
    command.single = false;
    command.row_limit = limit;
    size_t rows = 0;
    std::set<Bytes> keys;
    for (int pages = 0; pages < 1000; ++pages) {
      auto result = rig.read(command);
      ASSERT_TRUE(result);
      for (auto& partition : result->partitions) keys.insert(partition.key);
      rows += rows_of(*result).size();
      if (result->complete) break;
      command = resume(command, result->next);
    }
    EXPECT_EQ(rows, 210u);
    EXPECT_EQ(keys.size(), 20u);
  }
}

TEST(Replica, HugeHeadDoesNotStopAPagedRead) {
  Rig rig;
  rig.options.max_result_bytes = 1000;
  rig.run(rig.open());
  rig.run([](Rig& r) -> Task<void> {
    PartitionHead head;
    std::vector<RangeDeletion> ranges;
    for (int i = 1000; i < 1200; ++i) ranges.push_back({clustering(2 * i), clustering(2 * i + 1), {5, i}});
    head.add(ranges);
    Mutation mutation(table, 1, "k");
    mutation.add_head(head);
    must(co_await r.replica->write(std::move(mutation).take()));
    for (int i = 0; i < 50; ++i) must(co_await r.replica->write(mutation_of("k", i, "v", 10)));
  }(rig));
  for (bool single : {true, false}) {
    ReadCommand command = whole("k");
    command.single = single;
    std::vector<int> got;
    for (int pages = 0; pages < 200; ++pages) {
      auto result = rig.read(command);
      ASSERT_TRUE(result);
      for (int row : rows_of(*result)) got.push_back(row);
      if (result->complete) break;
      command = resume(command, result->next);
    }
    EXPECT_EQ(got, numbers(0, 50)) << single;
  }
}

/// Writes through several crashes and returns how many acknowledged ones were lost. Relaxed ones count where the
/// process was killed, and, where the power failed, once they were due to be synced.
size_t lost_in_crashes(uint64_t seed, bool believe_relaxed) {
  struct Written {
    int row = 0;
    int64_t stamp = 0;
    bool relaxed = false;
    Instant acknowledged;
  };
  Rig rig(seed);
  rig.segment_bytes = 64 << 10;
  rig.memtable_bytes = 64 << 10;
  rig.run(rig.open());
  std::map<int, int64_t> kept;  // row → latest timestamp
  auto& random = rig.simulation.random();
  int64_t at = 1;
  size_t lost = 0;
  for (int life = 0; life < 4; ++life) {
    std::vector<Written> written;
    const int writes = static_cast<int>(random.below(150));
    for (int i = 0; i < writes; ++i, ++at) {
      const Written next{static_cast<int>(random.below(60)), at, random.chance(0.5), {}};
      rig.start([](Rig& r, std::vector<Written>& known, Written one) -> Task<void> {
        if (!co_await r.replica->write(
                mutation_of("k", one.row, Bytes(static_cast<size_t>(one.stamp % 2000), 'v'), one.stamp),
                one.relaxed ? Durability::relaxed : Durability::synced))
          co_return;
        one.acknowledged = r.executor().now();
        known.push_back(one);
      }(rig, written, next));
      rig.simulation.run_for(Duration(random.below(500'000)));
    }
    if (random.chance(0.3)) rig.simulation.run_for(1s);
    const bool power = random.chance(0.5);
    const Instant synced = rig.executor().now() - WriteAheadLog::Options{}.sync_after - 50ms;
    for (const Written& one : written)
      if (believe_relaxed || !power || !one.relaxed || one.acknowledged < synced)
        kept[one.row] = std::max(kept[one.row], one.stamp);
    rig.restart(power ? sim::Crash::power : sim::Crash::kill);
    const ReadResult result = must(rig.read(whole("k")));
    std::map<int, int64_t> stored;
    const auto rows = rows_of(result);
    for (size_t i = 0; i < rows.size(); ++i) {
      Row row;
      must(decode_row(result.partitions[0].rows[i].row, row));
      stored[rows[i]] = row.cells.at(0).timestamp_us;
    }
    for (auto [row, stamp] : kept) lost += stored[row] < stamp;
  }
  return lost;
}

TEST(Replica, AcknowledgedWritesSurviveCrashes) {
  size_t believed = 0;
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    ASSERT_EQ(lost_in_crashes(seed, false), 0u) << "seed " << seed;
    believed += lost_in_crashes(seed, true);
  }
  EXPECT_GT(believed, 0u) << "no failure of power ever came before a sync";
}

/// After a failure of power, before which syncs of the log were skipped.
void restart_unsynced(Rig& rig) {
  rig.close();
  rig.crash_and_restart(sim::Crash::power);
  rig.files().clear_sync_skipped();
  rig.run(rig.open());
}

TEST(Replica, SettlingMakesRelaxedWritesDurable) {
  for (const bool syncs : {true, false}) {
    Rig rig;
    rig.run(rig.open());
    rig.run([](Rig& r, bool synced) -> Task<void> {
      must(co_await r.replica->write(mutation_of("k", 1, "v", 1), Durability::relaxed));
      EXPECT_EQ(rows_of(*r.read(whole("k"))), numbers(1, 2));
      if (synced) must(co_await r.replica->sync());
      r.files().set_sync_skipped(".wal");
    }(rig, syncs));
    restart_unsynced(rig);
    EXPECT_EQ(rig.read(whole("k"))->partitions.empty(), !syncs);
  }
}

/// The store may be flushed further than what the log has synced; then the log is shorter than what the store says.
TEST(Replica, AFlushAheadOfTheLogHidesNoLaterWrite) {
  Rig rig;
  rig.run(rig.open());
  rig.run([](Rig& r) -> Task<void> {
    for (int i = 0; i < 20; ++i)
      must(co_await r.replica->write(mutation_of("k", i, Bytes(1000, 'v'), 1), Durability::relaxed));
    r.files().set_sync_skipped(".wal");
    must(co_await r.store->flush());
  }(rig));
  restart_unsynced(rig);
  EXPECT_EQ(rows_of(*rig.read(whole("k"))), numbers(0, 20));
  rig.run([](Rig& r) -> Task<void> { must(co_await r.replica->write(mutation_of("k", 20, "v", 1))); }(rig));
  rig.restart(sim::Crash::power);
  EXPECT_EQ(rows_of(*rig.read(whole("k"))), numbers(0, 21));
}

TEST(Replica, ForgottenReplayAndEarlyAcknowledgementAreSeen) {
  auto lost = [](std::optional<Defect> defect) {
    int runs = 0;
    for (uint64_t seed = 1; seed <= 10; ++seed) {
      Rig rig(seed);
      if (defect) rig.options.defects.plant(*defect);
      rig.run(rig.open());
      rig.run([](Rig& r) -> Task<void> { must(co_await r.replica->write(mutation_of("k", 1, "v", 1))); }(rig));
      rig.restart(sim::Crash::power);
      runs += rig.read(whole("k"))->partitions.empty();
    }
    return runs;
  };
  EXPECT_GT(lost(defect::forget_replay), 0);
  EXPECT_GT(lost(defect::acknowledge_before_durable), 0);
  EXPECT_EQ(lost(std::nullopt), 0);
}

TEST(Replica, RestartsWithoutWritesLoseNoSegmentThatTheStoreNeeds) {
  Rig rig;
  rig.segment_bytes = 64 << 10;
  rig.run(rig.open());
  rig.run([](Rig& r) -> Task<void> { must(co_await r.replica->write(mutation_of("k", 1, "v", 1))); }(rig));
  for (int life = 0; life < 12; ++life) {
    // Others fill the log and let go of it.
    for (int i = 0; i < 10; ++i) {
      auto position = rig.wal->append(other_owner, 1, Bytes(20'000, 'x'));
      ASSERT_TRUE(position);
      rig.simulation.run_for(50ms);
      rig.wal->release(other_owner, *position);
    }
    EXPECT_LE(rig.wal->segments(), 8u);
    if (life % 2) rig.run([](Rig& r) -> Task<void> { must(co_await r.store->flush()); }(rig));
    rig.restart(life % 3 ? sim::Crash::kill : sim::Crash::power);
    EXPECT_EQ(rows_of(*rig.read(whole("k"))), numbers(1, 2)) << life;
  }
}

TEST(Replica, LargeReplayIsAppliedBeforeItServes) {
  Rig rig;
  rig.memtable_bytes = 64 << 10;
  rig.run(rig.open());
  // More than the store takes without a flush, all of it durable and none of it flushed.
  for (int i = 0; i < 300; ++i)
    rig.start([](Rig& r, int n) -> Task<void> {
      co_await r.replica->write(mutation_of("k", n, Bytes(10'000, 'v'), 1));
    }(rig, i));
  rig.machine.disk().set_slowness(1);
  while (rig.wal->counters().records < 300 && rig.simulation.step()) {
  }
  while (rig.wal->durable_end() < rig.wal->end() && rig.simulation.step()) {
  }
  rig.restart(sim::Crash::kill);
  EXPECT_EQ(rows_of(*rig.read([] {
              ReadCommand command = whole("k");
              command.slices = {{clustering(0), clustering(90)}};
              return command;
            }()))
                .size(),
            90u);
}

TEST(Replica, TheMemtableGivesMemoryBackWhenTheCachesNeedIt) {
  Rig rig;
  rig.memtable_bytes = 64 << 10;
  rig.options.caches_bytes = 64 << 10;
  rig.run(rig.open());
  rig.run([](Rig& r) -> Task<void> {
    for (int i = 0; i < 90; ++i) must(co_await r.replica->write(mutation_of("k", i, Bytes(1000, 'v'), 1)));
  }(rig));
  rig.simulation.run_for(1s);
  EXPECT_EQ(rig.replica->counters().flushes, 0u);
  EXPECT_EQ(rows_of(*rig.read(whole("k"))).size(), 90u);
  ASSERT_GT(rig.replica->cache().bytes() + rig.replica->slices().bytes(), 40u << 10);
  rig.simulation.run_for(1s);
  EXPECT_EQ(rig.replica->counters().flushes, 1u);
}

TEST(Replica, OverloadedMeansThatNothingWasDone) {
  Rig rig;
  rig.options.max_pending_bytes = 1 << 30;  // so that the log is the first to have too much
  rig.run(rig.open());
  rig.run([](Rig& r) -> Task<void> {
    const Bytes value(1 << 20, 'v');
    std::vector<Bytes> mutations;
    for (int i = 0; i < 80; ++i) mutations.push_back(mutation_of("k", i, value, 1));
    const Status some = co_await r.replica->write_many(std::move(mutations));
    EXPECT_EQ(some ? ErrorCode() : some.error().code, ErrorCode::unavailable);
  }(rig));
  rig.simulation.run_for(1s);
  EXPECT_GT(rig.wal->counters().records, 0u);
}

TEST(Replica, WritesGetRoomInTheOrderOfTheirTickets) {
  Rig rig;
  rig.options.max_pending_bytes = 1000;
  rig.run(rig.open());
  rig.run([](Replica& replica) -> Task<void> {
    std::vector<size_t> begun;
    const auto write = [&](size_t bytes) -> Task<void> {
      co_await Replica::RoomTicket(replica).wait(bytes + 50);
      begun.push_back(bytes);
      must(co_await replica.write(mutation_of("k", 1, Bytes(bytes, 'v'), 1)));
    };
    TaskGroup writes(co_await current_executor());
    auto abandoned = std::make_unique<Replica::RoomTicket>(replica);
    const std::vector<size_t> sizes{600, 2000, 10, 700, 800};
    for (const size_t bytes : sizes) writes.spawn(write(bytes));
    co_await sleep_for(1ms);
    EXPECT_TRUE(begun.empty());
    abandoned.reset();
    co_await writes.join();
    EXPECT_EQ(begun, sizes);
  }(*rig.replica));
}

TEST(Replica, ALogThatIsClosedDuringAFlushIsNoFailure) {
  Rig rig;
  rig.memtable_bytes = 16 << 10;
  rig.run(rig.open());
  rig.run([](Rig& r) -> Task<void> {
    while (!r.store->should_flush()) must(co_await r.replica->write(mutation_of("k", 1, Bytes(1000, 'v'), 1)));
    must(co_await r.wal->close());
  }(rig));
  rig.simulation.run_for(1s);
  EXPECT_GT(rig.store->flushed_position(), Position{});
  EXPECT_EQ(rig.replica->failure().transform(&Error::to_string), std::nullopt);
}

TEST(Replica, DropsTablesButNotItsOwn) {
  Rig rig;
  rig.run(rig.open());
  rig.run([](Rig& r) -> Task<void> {
    must(co_await r.replica->write(mutation_of("k", 1, "v", 1)));
    Mutation kept(table + 1, 1, "k");
    kept.add_row(clustering(1), row_of("v", 1));
    must(co_await r.replica->write(std::move(kept).take()));
    Bytes key;
    ByteWriter(key).u32_be(hints_table);
    std::vector<Replica::Change> own;
    own.push_back({key + "hint", "value"});
    must(co_await r.replica->write_own(std::move(own)));
  }(rig));
  rig.run([](Rig& r) -> Task<void> {
    must(co_await r.replica->drop_tables([](uint32_t number) { return number == table; }));
  }(rig));
  EXPECT_TRUE(rig.read(whole("k"))->partitions.empty());
  ReadCommand kept = whole("k");
  kept.table = table + 1;
  EXPECT_EQ(rows_of(*rig.read(kept)), numbers(1, 2));
  Bytes key;
  ByteWriter(key).u32_be(hints_table);
  EXPECT_EQ(rig.replica->get(key + "hint")->value(), "value");
}

Mutation random_change(Random& random, int64_t at) {
  const Bytes key = "p" + std::to_string(random.below(4));
  const bool clustered = key < "p2";
  Mutation mutation(table, 1, key);
  const Bytes value(random.below(40), static_cast<char>('a' + random.below(26)));
  const Bytes row = clustered ? clustering(static_cast<int>(random.below(6))) : Bytes();
  switch (random.below(5)) {
    case 0: {
      PartitionHead head;
      if (random.chance(0.3)) head.deletion = {at, at};
      head.add({{clustering(1), clustering(static_cast<int>(2 + random.below(3))), {at, at}}});
      mutation.add_head(head);
      break;
    }
    case 1:
      mutation.add_static(row_of(value, at));
      break;
    case 2: {
      Row deleted;
      deleted.deletion = {at, at};
      mutation.add_row(row, deleted);
      break;
    }
    default:
      mutation.add_row(row, row_of(value, at));
  }
  return mutation;
}

std::map<Bytes, Bytes> all_of(Rig& rig) {
  std::map<Bytes, Bytes> all;
  auto it = rig.replica->iterate({token_key(table, INT64_MIN), {}});
  for (it.seek_first(); it.valid(); it.next()) all[Bytes(it.key())] = Bytes(it.value());
  return all;
}

/// What is replayed after a crash forgets the same, in its place among the writes.
TEST(Replica, PurgesAreReplayedInTheirPlace) {
  size_t purged = 0;
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    Rig rig(seed);
    rig.memtable_bytes = 8 << 10;
    rig.run(rig.open());
    sim::SeededRandom random(seed);
    for (int step = 0; step < 300; ++step) {
      if (random.chance(0.05)) {
        const size_t before = all_of(rig).size();
        rig.run(purge_all(rig, step - 20));
        purged += before - all_of(rig).size();
      } else if (random.chance(0.03)) {
        const auto before = all_of(rig);
        rig.restart(random.chance(0.5) ? sim::Crash::kill : sim::Crash::power);
        ASSERT_EQ(all_of(rig), before) << "seed " << seed << " step " << step;
      } else {
        // At once, so that several share a batch with what follows.
        const Mutation change = random_change(random, step), next = random_change(random, step);
        rig.run([](Rig& r, Bytes first, Bytes second, bool also_purge, int64_t until_s) -> Task<void> {
          TaskGroup together(r.executor());
          const auto write = [](Rig& to, Bytes bytes) -> Task<void> {
            must(co_await to.replica->write(std::move(bytes)));
          };
          together.spawn(write(r, std::move(first)));
          if (also_purge) together.spawn(purge_all(r, until_s));
          together.spawn(write(r, std::move(second)));
          co_await together.join();
        }(rig, change.encoded(), next.encoded(), random.chance(0.1), step - 20));
      }
    }
  }
  EXPECT_GT(purged, 100u);
}

/// The log may have let a deletion go that its later records need.
TEST(Replica, WhatWasSharedDoesNotComeBackFromTheLogOfALostStore) {
  for (const bool noted : {false, true}) {
    Rig rig;
    rig.run(rig.open());
    rig.run([](Rig& r, bool note) -> Task<void> {
      must(co_await r.replica->write(mutation_of("k", 1, "late", 1)));
      const Bytes begin = token_key(table, INT64_MIN);
      std::vector<std::pair<Bytes, Bytes>> ranges;
      if (note) ranges.emplace_back(begin, after_prefix(begin.substr(0, 4)));
      must(co_await r.replica->note_shared(ranges));
      must(co_await r.replica->write(mutation_of("k", 2, "new", 1)));
    }(rig, noted));
    rig.restart(sim::Crash::kill);
    EXPECT_EQ(rows_of(*rig.read(whole("k"))), numbers(1, 3)) << "nothing is lost where the store is whole";
    rig.close();
    rig.crash_and_restart(sim::Crash::kill);
    rig.options.lost_rows = true;
    rig.run([](Rig& r) -> Task<void> {
      must(co_await KeyValueStore::quarantine(r.disk(), "store"));
      co_await r.open();
    }(rig));
    EXPECT_EQ(rows_of(*rig.read(whole("k"))), numbers(noted ? 2 : 1, 3));
  }
}

/// Every way to read gives the same bytes with a cache as without one, whatever was read and written before.
/// Writes rows whose cells are given by column, and compares what is read with the merge of all versions.
struct LargeRows : Rig {
  std::map<int, Row> expected;
  std::deque<Bytes> values;  // rows refer to them

  LargeRows() {
    segment_bytes = memtable_bytes = 64 << 20;
    run(open());
  }
  void add(Mutation& mutation, int row, uint32_t column, size_t bytes, int64_t at) {
    Row version = row_of(values.emplace_back(bytes, static_cast<char>('a' + at)), at);
    version.cells[0].column = column;
    mutation.add_row(clustering(row), version);
    expected[row] = merge_rows(expected[row], version);
  }
  Bytes mutation(int row, uint32_t column, size_t bytes, int64_t at) {
    Mutation made(table, 1, "k");
    add(made, row, column, bytes, at);
    return std::move(made).take();
  }
  void succeed(Task<Status> task) {
    run([](Task<Status> inner) -> Task<void> { must(co_await std::move(inner)); }(std::move(task)));
  }
  void write(std::vector<Bytes> mutations) { succeed(replica->write_many(std::move(mutations), Durability::synced)); }
  void check() {
    for (const auto& [row, merged] : expected) {
      ReadCommand command = whole("k");
      command.slices = {{clustering(row), clustering(row + 1)}};
      const Bytes answer = must(replica->read(command));
      Bytes encoded;
      encode_row(merged, encoded);
      EXPECT_TRUE(must(ReadResult::decode(answer)).partitions.at(0).rows.at(0).row == encoded) << row;
    }
  }
  size_t count_blob_files() {
    succeed(store->flush());
    const auto is_blob = [](const DirectoryEntry& entry) { return entry.name.ends_with(".blob"); };
    return static_cast<size_t>(std::ranges::count_if(must(files().list("store")), is_blob));
  }
};

TEST(Replica, ALargeRowHasABlobFileThatGoesWhenTheRowIsReplaced) {
  LargeRows rows;
  rows.write({rows.mutation(0, 3, blob_row_bytes, 1), rows.mutation(1, 3, blob_row_bytes, 1)});
  EXPECT_EQ(rows.count_blob_files(), 2u);
  rows.write({rows.mutation(0, 3, blob_row_bytes, 2)});
  EXPECT_EQ(rows.count_blob_files(), 3u);
  rows.succeed(rows.store->compact({.first = {}, .last = {}}, KeyValueStore::LargeValues::stay));
  EXPECT_EQ(rows.count_blob_files(), 2u);
  rows.check();
}

TEST(Replica, ALargeChangeKeepsTheOtherVersionsOfItsRow) {
  LargeRows rows;
  // Behind a small change that is applied in the same turn.
  rows.write({rows.mutation(0, 4, 10, 1), rows.mutation(0, 3, blob_row_bytes, 2)});
  // Behind a change in the same mutation.
  Mutation both(table, 1, "k");
  rows.add(both, 1, 4, 10, 1);
  rows.add(both, 1, 3, blob_row_bytes, 2);
  rows.write({std::move(both).take()});
  // With an older timestamp than the row, which is cached.
  rows.write({rows.mutation(2, 3, 10, 5)});
  rows.check();
  rows.write({rows.mutation(2, 3, blob_row_bytes, 1), rows.mutation(2, 4, blob_row_bytes, 1)});
  rows.check();
  // Onto a row in a blob file: a small change, and large ones of other columns.
  EXPECT_GT(rows.count_blob_files(), 0u);
  rows.write({rows.mutation(0, 4, 10, 3)});
  for (uint32_t column = 5; column < 8; ++column) rows.write({rows.mutation(0, column, blob_row_bytes, 4)});
  rows.check();
  rows.restart(sim::Crash::kill);
  rows.check();
  rows.succeed(rows.store->flush());
  rows.succeed(rows.store->compact());
  rows.check();
}

TEST(Replica, TheRowCacheChangesNothing) {
  for (uint64_t seed = 1; seed <= 30; ++seed) {
    Rig cached(seed), plain(seed);
    cached.options.row_cache_bytes = seed % 3 == 0 ? 1000 : 1 << 20;
    plain.options.row_cache_bytes = 0;
    cached.run(cached.open());
    plain.run(plain.open());
    sim::SeededRandom random(seed);
    for (int step = 0; step < 300; ++step) {
      if (random.chance(0.4)) {
        const Mutation change = random_change(random, static_cast<int64_t>(random.below(1000)));
        for (Rig* rig : {&cached, &plain})
          rig->run([](Rig& r, Bytes bytes) -> Task<void> { must(co_await r.replica->write(std::move(bytes))); }(
                                               *rig, change.encoded()));
        continue;
      }
      if (random.chance(0.05)) {
        const auto until_s = static_cast<int64_t>(random.below(1000));
        for (Rig* rig : {&cached, &plain}) rig->run(purge_all(*rig, until_s));
      }
      ReadCommand command;
      command.table = table;
      command.single = random.chance(0.9);
      command.token = 1;
      command.partition_key = "p" + std::to_string(random.below(4));
      command.reversed = command.single && random.chance(0.3);
      command.whole_keys = command.single && random.chance(0.7);
      if (command.single && command.whole_keys && command.partition_key < "p2") {
        for (int row = 0; row < 6; ++row)
          if (random.chance(0.4)) command.slices.push_back({clustering(row), after_prefix(clustering(row))});
      } else if (command.single) {
        command.slices = {{}};
      }
      ASSERT_EQ(*cached.replica->read(command), *plain.replica->read(command)) << "seed " << seed << " step " << step;
      if (step == 60 || step == 150)
        for (Rig* rig : {&cached, &plain}) rig->restart(sim::Crash::kill);
    }
    if (seed % 3 != 0) EXPECT_GT(cached.replica->cache().hits(), 50u);
  }
}

/// Pages of slices, in both directions and with all limits, over writes and deletions between them.
TEST(Replica, TheSliceCacheChangesNothing) {
  constexpr uint64_t rows = 60;
  for (uint64_t seed = 1; seed <= 30; ++seed) {
    Rig cached(seed), plain(seed);
    cached.options.slice_cache_bytes = seed % 3 == 0 ? 20'000 : 1 << 20;
    cached.options.row_cache_bytes = seed % 2 == 0 ? 0 : 1 << 20;
    cached.options.caches_bytes = seed % 5 == 0 ? 15'000 : 2 << 20;
    plain.options.slice_cache_bytes = plain.options.row_cache_bytes = 0;
    cached.options.max_result_bytes = plain.options.max_result_bytes = seed % 4 == 0 ? 700 : 1 << 20;
    cached.run(cached.open());
    plain.run(plain.open());
    sim::SeededRandom random(seed);
    for (int step = 0; step < 400; ++step) {
      const Bytes key = "p" + std::to_string(random.below(2));
      if (step < 80 || random.chance(0.3)) {
        Mutation change(table, 1, key);
        const Bytes value(random.below(600), static_cast<char>('a' + random.below(26)));
        const Bytes row = clustering(static_cast<int>(random.below(rows)));
        Row written = row_of(value, step);
        if (random.chance(0.1)) {
          written = Row();
          written.deletion = {step, step};
        }
        if (random.chance(0.1)) written.has_marker = false;
        if (random.chance(0.03)) {
          PartitionHead head;
          head.add({{clustering(1), row, {step, step}}});
          change.add_head(head);
        } else {
          change.add_row(row, written);
        }
        for (Rig* rig : {&cached, &plain})
          rig->run([](Rig& r, Bytes bytes) -> Task<void> { must(co_await r.replica->write(std::move(bytes))); }(
                                               *rig, change.encoded()));
        continue;
      }
      if (random.chance(0.02))
        for (Rig* rig : {&cached, &plain}) rig->run(purge_all(*rig, step - 30));
      ReadCommand command = whole(key);
      command.token = 1;
      command.reversed = random.chance(0.4);
      if (random.chance(0.7)) {
        command.slices.clear();
        for (uint64_t from = random.below(rows); from < rows; from += 1 + random.below(rows)) {
          const uint64_t to = from + random.below(rows);
          const bool last = random.chance(0.3);
          command.slices.push_back(
              {clustering(static_cast<int>(from)), last ? Bytes() : clustering(static_cast<int>(to))});
          if (last) break;
          from = to;
        }
      }
      if (random.chance(0.5)) command.row_limit = static_cast<uint32_t>(random.below(30));
      if (random.chance(0.2)) command.per_partition_limit = static_cast<uint32_t>(1 + random.below(30));
      while (true) {
        const Bytes answer = *plain.replica->read(command);
        ASSERT_EQ(*cached.replica->read(command), answer) << "seed " << seed << " step " << step;
        ASSERT_LE(cached.replica->cache().bytes() + cached.replica->slices().bytes(), cached.options.caches_bytes);
        const ReadResult page = *ReadResult::decode(answer);
        if (page.complete || command.row_limit == 0 || random.chance(0.2)) break;
        command = resume(std::move(command), page.next);
      }
      if (step == 150 || step == 250)
        for (Rig* rig : {&cached, &plain}) rig->restart(sim::Crash::kill);
    }
    if (seed % 3 != 0 && seed % 5 != 0) EXPECT_GT(cached.replica->slices().hits(), 100u);
  }
}

}  // namespace replica_test
}  // namespace asterism::tables
