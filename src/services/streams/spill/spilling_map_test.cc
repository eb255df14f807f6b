#include "services/streams/spill/spilling_map.h"

#include <gtest/gtest.h>

#include <random>

#include "services/streams/spill/test_scratch.h"
#include "services/streams/types/work_meter.h"

namespace asterism::streams::spilling_map_test {

using Pairs = std::vector<std::pair<Bytes, Bytes>>;

Pairs pairs_of(const OrderedMap& map, BytesView from, BytesView to, size_t most = SIZE_MAX) {
  Pairs pairs;
  EXPECT_TRUE(map.scan(from, to, [&](BytesView key, BytesView value) {
    pairs.emplace_back(key, value);
    return pairs.size() < most;
  }));
  return pairs;
}

Status fill(SpillingMap& map, uint64_t pairs) {
  for (uint64_t i = 0; i < pairs; ++i) TRY_STATUS(map.put(std::to_string(i * 7919 % pairs), Bytes(100, 'v')));
  return {};
}

TEST(SpillingMap, ReadsAsAMapInMemory) {
  // Keys with a long common beginning make deep trees.
  for (const size_t shared_bytes : {0, 300, 5000}) {
    TestScratch scratch;
    std::mt19937 random(shared_bytes);
    const auto some_key = [&] { return Bytes(shared_bytes, 'k') + std::to_string(random() % 1500); };
    const Spill spill{.folder = &scratch.folder, .bytes_max = 20 * (200 + shared_bytes)};
    SpillingMap map(spill, Fold::newest);
    InMemoryMap expected;
    for (int round = 0; round < 6000; ++round) {
      std::vector<OrderedMap::Change> changes{{.key = some_key(), .value = Bytes(1 + random() % 90, 'v')}};
      if (random() % 4 == 0) changes[0].value.reset();
      ASSERT_TRUE(map.apply(changes) && expected.apply(changes));
      ASSERT_LE(map.memory_bytes(), spill.bytes_max);
      // Without reads, other runs are merged.
      if (round / 1000 % 2 == 0) continue;
      const Bytes key = some_key(), end = some_key();
      ASSERT_EQ(map.get(key).value(), expected.get(key).value());
      ASSERT_EQ(pairs_of(map, key, end, 5), pairs_of(expected, key, end, 5));
    }
    EXPECT_EQ(pairs_of(map, "", "z"), pairs_of(expected, "", "z"));
    EXPECT_TRUE(map.has_files());
  }
}

TEST(SpillingMap, SumsWeightsAcrossRuns) {
  TestScratch scratch;
  std::mt19937 random(1);
  SpillingMap map({.folder = &scratch.folder, .bytes_max = 2000}, Fold::sum);
  std::map<Bytes, int64_t> sums;
  for (int round = 0; round < 10'000; ++round) {
    const Bytes key = std::to_string(random() % 2000);
    const int64_t weight = random() % 2 == 0 ? 1 : -1;
    sums[key] += weight;
    ASSERT_TRUE(map.put(key, value_of_weight(weight)));
    ASSERT_LE(scratch.files(), 45);
  }
  Pairs expected;
  for (const auto& [key, sum] : sums)
    if (sum != 0) expected.emplace_back(key, value_of_weight(sum));
  EXPECT_EQ(pairs_of(map, "", "z"), expected);
}

TEST(SpillingMap, ReadsMergeTheRunsThatSlowThemAndFilesGoWithTheMap) {
  TestScratch scratch;
  {
    SpillingMap map({.folder = &scratch.folder, .bytes_max = 50'000}, Fold::newest);
    ASSERT_TRUE(fill(map, 2000));
    EXPECT_GT(scratch.files(), 8);
    for (int i = 0; i < 2000; ++i) pairs_of(map, std::to_string(i), "z", 1);
    EXPECT_EQ(scratch.files(), 1);
  }
  EXPECT_EQ(scratch.files(), 0);
  EXPECT_EQ(scratch.folder.bytes(), 0);
}

TEST(SpillingMap, FailsAtTheFoldersLimitAndBeforeTheDiskIsFull) {
  const auto error_in = [](TestScratch& scratch) {
    SpillingMap map({.folder = &scratch.folder, .bytes_max = 50'000}, Fold::newest);
    return fill(map, 10'000).error().code;
  };
  TestScratch limited(200'000);
  EXPECT_EQ(error_in(limited), ErrorCode::overloaded);
  TestScratch small;
  small.disk.store().set_capacity(1'000'000);
  small.folder.keep_free(800'000);
  EXPECT_EQ(error_in(small), ErrorCode::no_space);
  EXPECT_LE(small.folder.written_bytes(), 200'000);
  EXPECT_EQ(limited.files() + small.files(), 0);
}

TEST(SpillingMap, NoticesDamageAndAStoppedMeter) {
  TestScratch scratch;
  SpillingMap damaged({.folder = &scratch.folder, .bytes_max = 100'000}, Fold::newest);
  SpillingMap stopped({.folder = &scratch.folder, .bytes_max = 100'000}, Fold::newest);
  ASSERT_TRUE(fill(damaged, 1000) && fill(stopped, 1000));
  const auto visit_all = [](BytesView, BytesView) { return true; };
  ASSERT_TRUE(scratch.disk.store().corrupt("scratch/0", 5000));
  EXPECT_EQ(damaged.scan("", "z", visit_all).error().code, ErrorCode::corrupt);
  const WorkMeter meter(10 * row_work);
  EXPECT_EQ(stopped.scan("", "z", visit_all).error().code, ErrorCode::closed);
}

TEST(ScratchFolder, RemovesOnlyWhatAnEarlierProcessHasLeft) {
  TestScratch scratch;
  ASSERT_TRUE(scratch.disk.store().make_directory("scratch") && scratch.disk.store().create("scratch/0", false));
  ScratchFolder later(scratch.disk, "scratch", UINT64_MAX);
  const std::unique_ptr<ScratchFile> file = later.create().value();
  EXPECT_TRUE(later.has_leftovers() && scratch.files() == 2);
  later.remove_leftovers();
  EXPECT_EQ(scratch.files(), 1);
}

}  // namespace asterism::streams::spilling_map_test
