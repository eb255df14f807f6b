#include "services/streams/flow/row_blocks.h"

#include <random>

#include "services/streams/flow/test_flow.h"

namespace asterism::streams::row_blocks_test {

using Pairs = std::vector<std::pair<Bytes, Bytes>>;

struct SeekCounter : StagedMap {
  using StagedMap::StagedMap;
  Status scan(BytesView from, BytesView to, const Visit& visit) const override {
    ++seeks;
    return StagedMap::scan(from, to, visit);
  }
  mutable size_t seeks = 0;
};

/// The view `copy` has each record of a topic.
struct CopyingFlow : TestFlow {
  CopyingFlow() {
    define("CREATE TABLE s (n int8, pad text) WITH (topic = 's'); CREATE MATERIALIZED VIEW copy AS TABLE s");
    append("s", 0, "no JSON");
    settle();
  }

  void add(size_t number, size_t pad_bytes = 80) {
    append("s", 0, fmt::format(R"({{"n": {}, "pad": "{}"}})", number, std::string(pad_bytes, 'x')));
  }
  StoreId store() const { return entry("copy").definition.store(); }

  Bytes key_of(size_t number) const {
    Bytes key = layout::rows(store());
    append_key(static_cast<int64_t>(number), key);
    return key;
  }
  /// A view that does not only append stores single rows, as all views of old stores did.
  void write_blocks(bool is_wanted) {
    proto::CatalogChange change = schema->begin_change();
    (*change.add_put() = entry("copy").definition).set_only_appends(is_wanted);
    schema = *schema->changed(change);
  }
  void forget_spans() {
    proto::Progress without = progress("copy");
    without.clear_row_spans();
    EXPECT_TRUE(map.write(layout::progress(store()), without.SerializeAsString()));
  }

  Pairs unpacked(const Bytes& from, const Bytes& to, size_t count = SIZE_MAX) const {
    Pairs pairs;
    const auto take = [&](BytesView key, BytesView value) {
      EXPECT_LT(pairs.size(), count);
      pairs.emplace_back(key, value);
      return pairs.size() < count;
    };
    const proto::Progress now = progress("copy");
    counter.seeks = 0;
    EXPECT_TRUE(scan_unpacked(counter, from, to, take, now.has_row_spans() ? &now.row_spans() : nullptr));
    return pairs;
  }
  Pairs stored(const Bytes& prefix) const {
    Pairs pairs;
    EXPECT_TRUE(map.scan(prefix, after_prefix(prefix), [&](BytesView key, BytesView value) {
      pairs.emplace_back(key, value);
      return true;
    }));
    return pairs;
  }
  size_t latest_step_bytes() const {
    size_t bytes = 0;
    for (const Bytes& part : latest.parts) bytes += part.size();
    return bytes;
  }

  SeekCounter counter{map};  // of the latest unpacked()
};

/// One flow writes blocks in most steps, and the other never does.
void compare_with_single_rows(uint32_t seed) {
  std::mt19937 random(seed);
  CopyingFlow packed, single;
  single.write_blocks(false);
  for (int round = 0; round < 25; ++round) {
    const size_t first = random() % 3000;
    const size_t spread = size_t{1} << random() % 12;
    for (size_t left = random() % (size_t{2} << random() % 10); left > 0; --left) {
      const size_t number = first + random() % spread;
      const size_t pad_bytes = random() % 50 == 0 ? 1000 + random() % 40 : random() % 3 * 100;
      packed.add(number, pad_bytes);
      single.add(number, pad_bytes);
    }
    packed.write_blocks(round > 2 && random() % 8 != 0);
    if (seed % 3 == 0 && round == 12) packed.forget_spans();
    packed.settle();
    single.settle();
    for (int scan = 0; scan < 10; ++scan) {
      const Bytes from = packed.key_of(random() % 4000);
      const Bytes to = scan % 2 == 0 ? after_prefix(from) : packed.key_of(random() % 4000);
      const size_t count = 1 + random() % 200;
      ASSERT_EQ(packed.unpacked(from, to, count), single.unpacked(from, to, count)) << round;
    }
  }
  const Bytes data = layout::data(packed.store());
  const Pairs all = single.stored(data);
  ASSERT_EQ(packed.unpacked(data, after_prefix(data)), all);
  // A cursor goes on at any key.
  for (size_t place = 0; place < all.size(); place += 1 + random() % 20)
    ASSERT_EQ(packed.unpacked(all[place].first, after_prefix(data), 1), Pairs{all[place]});
  EXPECT_EQ(packed.progress("copy").rows(), single.progress("copy").rows());
  EXPECT_FALSE(packed.stored(layout::blocks(packed.store())).empty());
  EXPECT_TRUE(single.stored(layout::blocks(single.store())).empty());
}

TEST(RowBlocks, ReadAsSingleRowsDo) {
  for (uint32_t seed = 0; seed < 12 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    compare_with_single_rows(seed);
  }
}

TEST(RowBlocks, ALookupInAnOrderedViewTakesOneSeek) {
  CopyingFlow flow;
  size_t count = 0;
  for (const size_t step_rows : {3, 1, 100, 1, 2, 70, 5}) {
    for (size_t row = 0; row < step_rows; ++row) flow.add(count++, 900);
    flow.settle();
  }
  EXPECT_EQ(flow.stored(layout::rows(flow.store())).size(), 4U);
  for (size_t number = 0; number <= count; ++number) {
    const Bytes key = flow.key_of(number);
    ASSERT_EQ(flow.unpacked(key, after_prefix(key)).size(), number < count ? 1U : 0U) << number;
    ASSERT_EQ(flow.counter.seeks, 1U) << number;
  }
}

TEST(RowBlocks, OfOneRowAreSmallAndShareTheirSeeks) {
  CopyingFlow flow;
  for (size_t number = 0; number < 100; ++number) {
    flow.add(number);
    if (number >= 20) flow.settle();
  }
  EXPECT_EQ(flow.stored(layout::blocks(flow.store())).back().second.size(), 2U);
  flow.forget_spans();
  EXPECT_EQ(flow.unpacked(flow.key_of(0), flow.key_of(100)).size(), 100U);
  EXPECT_EQ(flow.counter.seeks, 2U);
}

TEST(RowBlocks, MayRepeatTheirLastRowAndLackSpans) {
  CopyingFlow flow;
  Bytes row;
  append_row({int64_t{7}, std::string("x")}, row);
  Bytes value;
  ByteWriter(value).sized(row);
  ByteWriter(value).varint(1);
  ASSERT_TRUE(flow.map.write(layout::blocks(flow.store()) + row, value));
  EXPECT_EQ(flow.rows("copy"), "7,x");
  flow.add(8);
  flow.settle();
  EXPECT_EQ(flow.unpacked(flow.key_of(7), flow.key_of(9)).size(), 2U);
}

TEST(RowBlocks, TakeThePartitionsOfAnOrderedTopic) {
  CopyingFlow flow;
  for (size_t partition = 0; partition < 3; ++partition) {
    for (size_t number = partition; number < 3000; number += 3) flow.add(number);
    flow.settle();
  }
  EXPECT_LT(flow.stored(layout::data(flow.store())).size(), 100U);
  EXPECT_EQ(flow.progress("copy").rows(), 3000);
}

TEST(RowBlocks, AreNotRewrittenForScatteredRows) {
  CopyingFlow flow;
  for (size_t number = 0; number < 10'000; ++number) flow.add(2 * number);
  flow.settle();
  for (size_t number = 0; number < 100; ++number) flow.add(200 * number + 1);
  ASSERT_TRUE(flow.step());
  EXPECT_LT(flow.latest_step_bytes(), 100 * 120U);
}

TEST(RowBlocks, AddLittleToALargeStep) {
  constexpr size_t count = 40'000, row_bytes = 500;
  InMemoryMap map;
  for (const char round : {'a', 'b'}) {
    std::vector<Bytes> rows;
    for (size_t number = 0; number < count; ++number)
      rows.push_back(layout::numbered("", number) + Bytes(row_bytes, round));
    SortedWeights weights;
    for (const Bytes& row : rows) weights.emplace_back(row, 1);
    const OrderedMap& base = map;
    Overlay overlay(base);
    proto::RowSpans spans = *initial_row_spans(map, 1);
    const size_t others = add_to_blocks(1, weights, spans, overlay)->size();
    EXPECT_LT(overlay.bytes() + others * row_bytes, count * row_bytes + (12 << 20));
    ASSERT_TRUE(map.apply(overlay.take_changes()));
  }
}

TEST(RowBlocks, FillAViewWhileTheyAreRewrittenAndAreDeletedWithTheirView) {
  CopyingFlow flow;
  for (size_t number = 0; number < 6000; ++number) flow.add(number, 900);
  flow.settle();
  flow.define("CREATE MATERIALIZED VIEW counted AS SELECT count(*) FROM copy");
  size_t steps = 0;
  for (; !flow.progress("counted").is_filled(); ++steps) {
    for (size_t number = 0; number < 500; ++number) flow.add(steps * 700 + number, 899);
    flow.step();
  }
  EXPECT_GE(steps, 4U);
  EXPECT_EQ(flow.rows("counted"), std::to_string(6000 + steps * 500));
  flow.define("DROP MATERIALIZED VIEW copy CASCADE");
  flow.settle();
  EXPECT_EQ(flow.map.size(), 0U);
}

TEST(RowBlocks, ThatAreMalformedAreErrors) {
  CopyingFlow flow;
  for (size_t number = 0; number < 20; ++number) flow.add(number);
  flow.settle();
  const auto [key, value] = flow.stored(layout::blocks(flow.store())).at(0);
  const Bytes rows = layout::rows(flow.store());
  for (size_t size = 0; size < value.size(); ++size) {
    ASSERT_TRUE(flow.map.write(key, value.substr(0, size)));
    ASSERT_FALSE(scan_unpacked(flow.map, rows, after_prefix(rows), [](BytesView, BytesView) { return true; }));
  }
  for (size_t number = 0; number < 20; ++number) flow.add(number);
  flow.settle();
  EXPECT_EQ(flow.progress("copy").failure(), "a block of rows is malformed");
}

}  // namespace asterism::streams::row_blocks_test
