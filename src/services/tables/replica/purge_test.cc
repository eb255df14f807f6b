#include "services/tables/replica/purge.h"

#include <gtest/gtest.h>

#include <map>

#include "engine/runtime/sim/seeded_random.h"
#include "engine/storage/test_rig.h"
#include "services/tables/replica/merge_results.h"
#include "services/tables/replica/read_page.h"

namespace asterism::tables {
namespace purge_test {

constexpr uint32_t table = 20;

Cell cell_of(uint32_t column, int64_t at, Cell::Kind kind, int64_t local_s = 0) {
  Cell cell;
  cell.column = column;
  cell.kind = kind;
  cell.timestamp_us = at;
  cell.local_s = local_s;
  cell.ttl_s = kind == Cell::Kind::expiring ? 5 : 0;
  return cell;
}

Bytes encoded(const Row& row) {
  Bytes out;
  encode_row(row, out);
  return out;
}

TEST(Purge, TakesWhatWasDeletedOrExpiredByThen) {
  using enum Cell::Kind;
  Row row;
  row.has_marker = true;
  row.marker = cell_of(0, 9, expiring, 100);
  row.deletion = {8, 101};
  row.collections = {{3, {7, 100}}, {4, {7, 101}}};
  row.cells = {cell_of(1, 9, live), cell_of(2, 9, expiring, 100), cell_of(5, 9, expiring, 101),
               cell_of(6, 9, tombstone, 100), cell_of(7, 9, tombstone, 101)};
  EXPECT_EQ(first_deletion_s(encoded(row)), 100);
  EXPECT_FALSE(*purge_version(Place::row, encoded(row), {}, 99)) << "nothing changes";
  purge_row(row, {}, 100);
  EXPECT_FALSE(row.has_marker);
  EXPECT_EQ(row.deletion, (DeletionTime{8, 101}));
  ASSERT_EQ(row.collections.size(), 1u);
  EXPECT_EQ(row.collections[0].column, 4u);
  ASSERT_EQ(row.cells.size(), 3u);
  EXPECT_EQ(first_deletion_s(encoded(row)), 101);
  purge_row(row, {}, 101);
  ASSERT_EQ(row.cells.size(), 1u);
  EXPECT_EQ(first_deletion_s(encoded(row)), INT64_MAX);
  purge_row(row, {9, 0}, 0);
  EXPECT_TRUE(row.empty());
  EXPECT_EQ(first_deletion_s("nonsense"), INT64_MIN);
}

TEST(Purge, NothingIsLeftOfARowThatWasOnlyDeleted) {
  Row row;
  row.deletion = {8, 50};
  EXPECT_EQ(must(purge_version(Place::row, encoded(row), {}, 50)), Bytes());
  PartitionHead head;
  head.deletion = {8, 50};
  head.add({{"a", "b", {9, 60}}, {"c", "", {9, 50}}});
  const PartitionHead going = purge_head(head, 50);
  EXPECT_EQ(head.deletion_of("a"), (DeletionTime{9, 60}));
  EXPECT_TRUE(head.deletion_of("d").none());
  EXPECT_EQ(going.deletion_of("a"), (DeletionTime{8, 50}));
  EXPECT_EQ(going.deletion_of("d"), (DeletionTime{9, 50}));
}

TEST(Purge, DeletionsOfABackupAreAsIfMadeNow) {
  Mutation mutation(table, 1, "p");
  PartitionHead head;
  head.deletion = {8, 50};
  head.add({{"a", "b", {9, 60}}, {"b", "c", {9, 50}}});
  mutation.add_head(head);
  Row row;
  row.deletion = {3, 3};
  row.cells = {cell_of(1, 9, Cell::Kind::live), cell_of(2, 9, Cell::Kind::tombstone, 50)};
  mutation.add_row("c", row);
  const Bytes renewed = must(renew_deletions(mutation.encoded(), 100));
  EXPECT_EQ(must(purge_mutation(renewed, 99)), renewed);
  const auto left = must(purge_mutation(renewed, 100));
  ASSERT_TRUE(left);
  EXPECT_EQ(must(MutationView::decode(*left)).changes.size(), 1u);
  EXPECT_EQ(renew_deletions(renewed, 50), renewed);
}

/// A replica in memory, which forgets one key after the other.
struct Replica {
  std::map<Bytes, Bytes> stored;
  int64_t until_s = purge_nothing;
  std::vector<std::pair<Bytes, DeletionTime>> to_purge;  // from the end

  void write(BytesView bytes) {
    const MutationView mutation = must(MutationView::decode(bytes));
    for (const auto& change : mutation.changes) {
      Bytes key = partition_prefix(table, 1, mutation.partition_key);
      key.push_back(static_cast<char>(change.place));
      key.append(change.clustering);
      Bytes merged;
      must(merge_versions(key, {stored.contains(key) ? BytesView(stored[key]) : change.value, change.value}, merged));
      stored[key] = merged;
    }
  }
  void repair(Bytes mutation) {
    if (auto left = must(purge_mutation(std::move(mutation), until_s))) write(*left);
  }
  void begin_to_purge(int64_t until) {
    until_s = until;
    PurgeWalk walk(until);
    std::vector<std::pair<Bytes, DeletionTime>> heads;
    for (const auto& [key, value] : stored) {
      const KeyParts parts = must(split_key(key));
      if (must(walk.next(parts, value)))
        (parts.place == Place::head ? heads : to_purge).emplace_back(key, walk.hidden_by());
    }
    std::ranges::reverse(to_purge);
    to_purge.insert(to_purge.begin(), heads.begin(), heads.end());
  }
  void purge_one() {
    if (to_purge.empty()) return;
    const auto [key, hidden_by] = to_purge.back();
    to_purge.pop_back();
    if (!stored.contains(key)) return;
    const auto left = must(purge_version(must(split_key(key)).place, stored[key], hidden_by, until_s));
    if (left && left->empty()) stored.erase(key);
    if (left && !left->empty()) stored[key] = *left;
  }
  ReadResult read() const {
    ReadResult result;
    for (const auto& [key, value] : stored) {
      const KeyParts parts = must(split_key(key));
      if (result.partitions.empty() || result.partitions.back().key != parts.partition_key)
        result.partitions.push_back({1, Bytes(parts.partition_key), {}, {}, {}});
      ReadResult::Partition& partition = result.partitions.back();
      if (parts.place == Place::head) partition.head = value;
      if (parts.place == Place::static_row) partition.static_row = value;
      if (parts.place == Place::row) partition.rows.push_back({Bytes(parts.clustering), value});
    }
    return result;
  }
  /// What a client sees: the live cells of every row.
  std::map<Bytes, Bytes> seen() const {
    std::map<Bytes, Bytes> rows;
    ReadCommand command;
    command.now_s = 1'000'000;
    const ReadPage page = must(live_page(command, read().encode()));
    const auto add = [&](const Bytes& name, Row row) {
      if (row.has_marker && !row.marker.is_live(1'000'000)) row.has_marker = false;
      std::erase_if(row.cells, [](const Cell& cell) { return !cell.is_live(1'000'000); });
      row.deletion = {};
      row.collections.clear();
      if (!row.empty()) rows[name] = encoded(row);
    };
    for (const LivePartition& partition : page.partitions) {
      add(Bytes(partition.key), partition.static_row);
      for (const auto& stored_row : partition.rows) {
        Row row;
        must(partition.read(stored_row, row));
        add(Bytes(partition.key) + "/" + Bytes(stored_row.clustering), row);
      }
    }
    return rows;
  }
};

void compare(Replica& a, Replica& b) {
  ReadCommand command;
  command.table = table;
  command.single = false;
  std::vector answers{a.read(), b.read()};
  MergedResults merged = must(merge_results(command, answers));
  for (Bytes& repair : merged.repairs[0]) a.repair(std::move(repair));
  for (Bytes& repair : merged.repairs[1]) b.repair(std::move(repair));
}

Bytes random_write(Random& random, int64_t at) {
  using enum Cell::Kind;
  Mutation mutation(table, 1, "p" + std::to_string(random.below(2)));
  const Bytes clustering(1, static_cast<char>('a' + random.below(5)));
  PartitionHead head;
  if (random.chance(0.05)) head.deletion = {at, at};
  if (random.chance(0.1)) head.add({{clustering, random.chance(0.5) ? Bytes() : clustering + "z", {at, at}}});
  if (!head.empty()) {
    mutation.add_head(head);
    return std::move(mutation).take();
  }
  Row row;
  if (random.chance(0.2)) {
    row.deletion = {at, at};
  } else {
    row.has_marker = random.chance(0.5);
    row.marker = cell_of(0, at, random.chance(0.2) ? expiring : live, at + 1);
    if (row.marker.kind == live) row.marker.local_s = 0;
    for (uint32_t column = 1; column < 4; ++column) {
      const auto kind = static_cast<Cell::Kind>(random.below(3));
      if (random.chance(0.5)) row.cells.push_back(cell_of(column, at, kind, kind == live ? 0 : at + 1));
    }
  }
  random.chance(0.1) ? mutation.add_static(row) : mutation.add_row(clustering, row);
  return std::move(mutation).take();
}

/// Replicas that forget at different moments, are written meanwhile, miss some of that, and repair one another.
TEST(Purge, ReplicasThatForgetAtDifferentMomentsAgreeAndShowWhatTheyShould) {
  size_t forgotten = 0;
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    sim::SeededRandom random(seed);
    Replica all[3], reference;
    int64_t at = 1;
    const auto write = [&](double missed) {
      const Bytes bytes = random_write(random, at++);
      reference.write(bytes);
      const Replica& surely = all[random.below(3)];
      for (Replica& replica : all)
        if (&replica == &surely || !random.chance(missed)) replica.write(bytes);
    };
    for (int i = 0; i < 60; ++i) write(0);
    const int64_t until_s = at++;
    for (Replica& replica : all) replica.begin_to_purge(until_s);
    for (int step = 0; step < 60; ++step) {
      Replica& one = all[random.below(3)];
      if (random.chance(0.5)) one.purge_one();
      if (random.chance(0.2)) write(0.3);
      if (Replica& other = all[random.below(3)]; &other != &one && random.chance(0.3)) compare(one, other);
      if (random.chance(0.02)) one.until_s = purge_nothing;  // it was restarted, and is told again
    }
    for (int round = 0; round < 2; ++round) {
      for (Replica& replica : all) {
        replica.to_purge.clear();
        replica.begin_to_purge(until_s);
        while (!replica.to_purge.empty()) replica.purge_one();
      }
      for (size_t i = 0; i < 9; ++i)
        if (i / 3 != i % 3) compare(all[i / 3], all[i % 3]);
    }
    for (const Replica& replica : all) {
      ASSERT_EQ(replica.seen(), reference.seen()) << "seed " << seed;
      ASSERT_EQ(replica.stored, all[0].stored) << "seed " << seed;
    }
    forgotten += reference.stored.size() - all[0].stored.size();
  }
  EXPECT_GT(forgotten, 200u);
}

}  // namespace purge_test
}  // namespace asterism::tables
