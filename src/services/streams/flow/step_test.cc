#include <gmock/gmock.h>

#include <random>

#include "services/streams/defects.h"
#include "services/streams/flow/test_flow.h"

namespace asterism::streams {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

class Step : public testing::Test, public TestFlow {};

Change added(int64_t key, int64_t value) { return {.row = {key, value}}; }
Change removed(int64_t key, int64_t value) { return {.row = {key, value}, .weight = -1}; }

TEST_F(Step, ChangesATableAndItsViewsTogether) {
  define(
      "CREATE TABLE t (k int8, v int8); CREATE MATERIALIZED VIEW sums AS SELECT k, sum(v) FROM t GROUP BY k;"
      "CREATE MATERIALIZED VIEW groups AS SELECT count(*) FROM sums");
  settle();
  EXPECT_EQ(rows("groups"), "0");
  EXPECT_EQ(write("t", {added(1, 5), added(1, 5), added(2, 1)}), "ok");
  EXPECT_EQ(rows("t") + " | " + rows("sums") + " | " + rows("groups"), "1,5 x2; 2,1 | 1,10; 2,1 | 2");
  EXPECT_EQ(progress("t").rows(), 3);
  EXPECT_EQ(latest.published.size(), 3u);
}

TEST_F(Step, RefusesAWholeWriteAndTakesTheOthers) {
  define("CREATE TABLE t (k int8 PRIMARY KEY, v int8)");
  EXPECT_THAT(
      send({write_of("t", {added(1, 1)}), write_of("t", {added(2, 2), added(1, 9)}), write_of("t", {removed(1, 7)}),
            write_of("t", {removed(1, 1), added(1, 2)}), write_of("t", {removed(1, 1), added(1, 3)})}),
      ElementsAre("ok", "23505", "40001", "ok", "40001"));
  EXPECT_EQ(rows("t"), "1,2");
}

TEST_F(Step, GivesAWriteOneOutcomeHoweverOftenItComes) {
  define("CREATE TABLE t (k int8, v int8)");
  const auto refused = write_of("t", {removed(1, 1)}), applied = write_of("t", {added(1, 1)});
  EXPECT_THAT(send({refused, applied, applied, refused}), ElementsAre("40001", "ok", "ok", "40001"));
  const auto later = write_of("t", {added(2, 2)});
  later->set_first_pending(later->sequence());
  EXPECT_THAT(send({later, applied}), ElementsAre("ok", "40001"));
  EXPECT_EQ(rows("t"), "1,1; 2,2");
}

/// Changes rows on both sides of the scan while a view of a large table is filled. Returns the two sums.
std::pair<std::string, std::string> sums_after_a_fill_under_writes(TestFlow& flow) {
  constexpr int64_t count = 400;
  const auto row = [](int64_t key, int64_t value) { return Row{key, value, std::string(10'000, 'x')}; };
  flow.define(
      "CREATE TABLE t (k int8 PRIMARY KEY, v int8, pad text); CREATE MATERIALIZED VIEW early AS SELECT sum(v) FROM t");
  flow.settle();
  std::vector<int64_t> values(count);
  for (int64_t key = 0; key < count; ++key) flow.write("t", {{.row = row(key, 0)}});
  flow.define("CREATE MATERIALIZED VIEW late AS SELECT sum(v) FROM t");
  int steps = 0;
  for (; flow.step() && !flow.progress("late").is_filled(); ++steps)
    for (const int64_t key : {int64_t{0}, count - 1})
      flow.write("t", {{.row = row(key, values[key]), .weight = -1}, {.row = row(key, ++values[key])}});
  EXPECT_GE(steps, 3);
  return {flow.rows("early"), flow.rows("late")};
}

TEST_F(Step, FillsAViewWhileItsTableChanges) {
  const auto [early, late] = sums_after_a_fill_under_writes(*this);
  EXPECT_EQ(early, late);
  TestFlow planted;
  planted.defects.plant(defect::fill_without_cursor);
  const auto [right, wrong] = sums_after_a_fill_under_writes(planted);
  EXPECT_NE(right, wrong);
}

TEST_F(Step, FillsInShortStepsOnlyWhileWritersAreActive) {
  /// Each wave takes as long as is wanted of it, so it has one row.
  struct WaveClock final : Clock {
    Instant now() const override { return {}; }
    WallTime wall_now() const override { return {}; }
    Duration thread_time() const override { return ++readings * WavePace::wave_time; }
    mutable int64_t readings = 0;
  } clock;
  define("CREATE TABLE t (k int8, v int8)");
  for (int64_t key = 0; key < 100; ++key) write("t", {{.row = {key, key}}});
  define("CREATE MATERIALIZED VIEW counted AS SELECT count(*) FROM t");
  const auto are_active = std::make_shared<std::atomic<bool>>(true);
  writers = {.clock = &clock, .are_active = are_active};
  step();
  EXPECT_EQ(rows("counted"), std::to_string(WavePace::time_beside_writers / WavePace::wave_time));
  *are_active = false;
  step();
  EXPECT_EQ(rows("counted"), "100");
}

TEST_F(Step, KeepsAllFilledViewsAtOnePrefixOfATopic) {
  std::mt19937 random(1);
  define("CREATE TABLE s (n int) WITH (topic = 's')");
  int views = 0, compared = 0;
  int64_t sum = 0;
  for (int round = 0; round < 600; ++round) {
    if (round % 100 == 0) define(fmt::format("CREATE MATERIALIZED VIEW v{} AS SELECT sum(n) FROM s", views++));
    for (size_t records = random() % 5; records > 0; --records, sum += round)
      append("s", random() % (round < 300 ? 2 : 3), fmt::format(R"({{"n": {}}})", round));
    step(1 + random() % 30);
    for (int view = 1; view < views; ++view) {
      if (!progress(fmt::format("v{}", view)).is_filled()) continue;
      ASSERT_EQ(rows(fmt::format("v{}", view)), rows("v0")) << round;
      ++compared;
    }
  }
  settle();
  EXPECT_GT(compared, 1000);
  EXPECT_EQ(rows("v5"), std::to_string(sum));
}

TEST_F(Step, KeepsACopyThatIsAheadWaitingForTheFilledViews) {
  define("CREATE TABLE s (n int) WITH (topic = 's'); CREATE MATERIALIZED VIEW old AS SELECT count(*) FROM s");
  append("s", 0, "{}");
  settle();
  define("CREATE MATERIALIZED VIEW copy AS SELECT count(*) FROM s");
  settle();
  // As if it had read offsets 1 to 3 in another flow.
  proto::Progress ahead = progress("copy");
  ahead.set_is_filled(false);
  ahead.mutable_inputs(0)->mutable_partitions(0)->set_offset(4);
  const std::vector<OrderedMap::Change> moved{
      {layout::progress(entry("copy").definition.store()), ahead.SerializeAsString()}};
  ASSERT_TRUE(map.apply(moved));
  for (int i = 0; i < 9; ++i) append("s", 0, "{}");
  step(2);
  EXPECT_EQ(rows("old") + " | " + rows("copy"), "3 | 1");
  EXPECT_FALSE(progress("copy").is_filled());
  settle();
  EXPECT_EQ(rows("old") + " | " + rows("copy"), "10 | 7");
  EXPECT_TRUE(progress("copy").is_filled());
}

TEST_F(Step, FailsOnlyFilledViewsWhoseRecordsRetentionHasDeleted) {
  define(
      "CREATE TABLE s (n int) WITH (topic = 's'); CREATE MATERIALIZED VIEW old AS SELECT count(*) FROM s;"
      "CREATE MATERIALIZED VIEW above AS TABLE old");
  append("s", 0, "{}");
  settle();
  for (int i = 0; i < 4; ++i) append("s", 0, "{}");
  topics.begin()->second[0].start = 3;
  define("CREATE MATERIALIZED VIEW young AS SELECT count(*) FROM s");
  settle();
  EXPECT_THAT(progress("old").failure(), HasSubstr("deleted offsets 1 to 2 of partition 0"));
  EXPECT_THAT(progress("above").failure(), HasSubstr("it reads view old"));
  EXPECT_EQ(rows("above") + " | " + rows("young"), "1 | 2");
  define("REFRESH MATERIALIZED VIEW old");
  settle();
  EXPECT_EQ(rows("above"), "2");
}

TEST_F(Step, FailsTheViewInWhichOneRecordPassesALimit) {
  define(
      "CREATE TABLE s (n int) WITH (topic = 's'); CREATE MATERIALIZED VIEW counted AS SELECT count(*) FROM s;"
      "CREATE MATERIALIZED VIEW wide AS SELECT repeat('x', n) FROM s");
  for (const int n : {1, 2, 3'000'000, 4}) append("s", 0, fmt::format(R"({{"n": {}}})", n));
  settle();
  EXPECT_EQ(progress("wide").failure(), "a row has more than 2 MiB");
  EXPECT_EQ(rows("wide") + " | " + rows("counted"), "x; xx | 4");
}

TEST_F(Step, RefusesTheWriteThatPassesALimitInAView) {
  define("CREATE TABLE t (k int8, v int8); CREATE MATERIALIZED VIEW wide AS SELECT repeat('x', v::int) FROM t");
  settle();
  const auto large = write_of("t", {added(1, 3'000'000)}), small = write_of("t", {added(2, 2)});
  EXPECT_THAT(send({large, small}), ElementsAre("54000"));
  EXPECT_THAT(send({small}), ElementsAre("ok"));
  EXPECT_EQ(rows("t") + " | " + rows("wide"), "2,2 | xx");
}

TEST_F(Step, FailsOnlyTheViewWhoseStateIsBrokenAndTakesTheWrite) {
  define(
      "CREATE TABLE t (k int8, v int8); CREATE MATERIALIZED VIEW broken AS SELECT k, count(*) FROM t GROUP BY k;"
      "CREATE MATERIALIZED VIEW above AS TABLE broken; CREATE MATERIALIZED VIEW sound AS SELECT sum(v) FROM t");
  settle();
  write("t", {added(1, 1), added(2, 2)});
  const Bytes state = layout::state(entry("broken").definition.store());
  std::vector<OrderedMap::Change> removals;
  ASSERT_TRUE(map.scan(state, after_prefix(state), [&](BytesView key, BytesView) {
    removals.push_back({.key = Bytes(key), .value = std::nullopt});
    return true;
  }));
  ASSERT_TRUE(map.apply(removals));
  EXPECT_THAT(send({write_of("t", {removed(1, 1)}), write_of("t", {added(3, 3)})}), ElementsAre("ok", "ok"));
  EXPECT_THAT(progress("broken").failure(), HasSubstr("retracted more often"));
  EXPECT_THAT(progress("above").failure(), HasSubstr("it reads view broken"));
  EXPECT_EQ(rows("broken") + " | " + rows("sound"), "1,1; 2,1 | 5");
}

TEST_F(Step, RefusesAMalformedWriteAndFailsAViewThatScansAMalformedRow) {
  define("CREATE TABLE t (k int8, v int8)");
  EXPECT_EQ(write("t", {{.row = {int64_t{1}}}}), "XX001");
  const std::vector<OrderedMap::Change> damage{{layout::rows(entry("t").definition.store()) + "\xff", stored_value(1)}};
  ASSERT_TRUE(map.apply(damage));
  define("CREATE MATERIALIZED VIEW v AS TABLE t");
  settle();
  EXPECT_THAT(progress("v").failure(), HasSubstr("malformed"));
  EXPECT_EQ(write("t", {added(1, 1)}), "ok");
}

TEST_F(Step, CountsBadRecordsLateRowsAndErrorsThatPass) {
  define(
      "CREATE TABLE s (at timestamp) WITH (topic = 's', event_time = 'at', lateness = '1 day');"
      "CREATE MATERIALIZED VIEW v AS SELECT 6 / count(*) FROM s");
  append("s", 1, "no JSON");
  settle();
  EXPECT_EQ(progress("v").errors(), 2);
  // The third is later than its record, and so makes nothing late that is of 2023-11-14 or later.
  for (const char* at : {"2020-01-05", "2020-01-03", "2999-01-01", "2023-11-14"})
    append("s", 0, fmt::format(R"({{"at": "{}"}})", at));
  settle();
  EXPECT_EQ(rows("v"), "2");
  EXPECT_EQ(progress("v").errors(), 1);
  EXPECT_EQ(progress("v").late_rows(), 1u);
}

/// The rows of a view that has the start and the count of each hopping window, by the definition of those windows.
std::string counts_in_windows(const std::vector<Value>& seconds, int64_t slide, int64_t size) {
  std::string text;
  for (int64_t start = -100 * slide; start < 100; start += slide) {
    const auto count = std::ranges::count_if(seconds, [&](const Value& second) {
      return !is_null(second) && std::get<int64_t>(second) >= start && std::get<int64_t>(second) < start + size;
    });
    if (count > 0) text += fmt::format("{}{},{}", text.empty() ? "" : "; ", start, count);
  }
  return text;
}

TEST(StepOfWindows, CountsAsTheirDefinitionSaysWhileRowsComeAndGo) {
  std::mt19937 random(3);
  for (const auto& [slide, size] : {std::pair{2, 10}, {4, 10}, {3, 7}, {5, 5}, {6, 4}, {7, 1}}) {
    TestFlow flow;
    flow.define(
        fmt::format("CREATE TABLE t (second int8); CREATE VIEW timed AS SELECT to_timestamp(second) AS at FROM t;"
                    "CREATE MATERIALIZED VIEW counts AS SELECT extract(epoch FROM window_start)::int8, count(*) "
                    "FROM hop(timed, at, '{} s', '{} s') GROUP BY 1",
                    slide, size));
    flow.settle();
    std::vector<Value> seconds;  // before and after 1970
    for (int round = 0; round < 60; ++round) {
      Changes changes;
      std::ranges::shuffle(seconds, random);
      for (size_t left = random() % (seconds.size() + 1); left > 0; --left) {
        changes.push_back({.row = {seconds.back()}, .weight = -1});
        seconds.pop_back();
      }
      for (size_t left = 1 + random() % 20; left > 0; --left) {
        seconds.push_back(random() % 10 == 0 ? Value() : Value(static_cast<int64_t>(random() % 40) - 20));
        changes.push_back({.row = {seconds.back()}});
      }
      ASSERT_EQ(flow.write("t", changes), "ok");
      ASSERT_EQ(flow.rows("counts"), counts_in_windows(seconds, slide, size)) << slide << " " << size << " " << round;
    }
  }
}

TEST_F(Step, PutsOnlyAStepsNetChangesIntoTheOutbox) {
  define(
      "CREATE TABLE t (k int8, v int8);"
      "CREATE MATERIALIZED VIEW o WITH (topic = 'o', key = 'k') AS SELECT k, max(v) FROM t GROUP BY k");
  settle();
  send({write_of("t", {added(1, 1), added(2, 1)}), write_of("t", {added(1, 7)})});
  write("t", {removed(2, 1)});
  std::vector<std::string> records;
  for (uint64_t number = 0; number < progress("o").outbox_end(); ++number) {
    proto::Outgoing outgoing;
    ASSERT_TRUE(outgoing.ParseFromString(**map.get(layout::outgoing(entry("o").definition.store(), number))));
    EXPECT_EQ(outgoing.time_us(), static_cast<int64_t>(number) + 1);
    for (const auto& record : outgoing.records()) records.push_back(record.key() + " " + record.value());
  }
  EXPECT_THAT(records, ElementsAre(R"({"k":1} {"k":1,"max":7})", R"({"k":2} {"k":2,"max":1})", R"({"k":2} )"));
}

TEST_F(Step, DeletesAllKeysOfDroppedRelationsAlsoOnAFullDisk) {
  define("CREATE TABLE t (k int8, v int8); CREATE MATERIALIZED VIEW v WITH (topic = 'v') AS SELECT DISTINCT k FROM t");
  settle();
  Changes many;
  for (int64_t key = 0; key < 10'000; ++key) many.push_back(added(key, 0));
  write("t", many);
  lacks_disk = true;
  EXPECT_EQ(write("t", {added(-1, 0)}), "53100");
  EXPECT_EQ(write("t", {removed(0, 0)}), "ok");
  define("DROP TABLE t CASCADE");
  ASSERT_TRUE(step());
  EXPECT_GT(map.size(), 10'000u);
  settle();
  EXPECT_EQ(map.size(), 1u);  // the writer's record
}

TEST(FlowOverlay, APartHasFewPairsHoweverShortTheyAre) {
  const InMemoryMap empty;
  Overlay overlay(empty);
  for (int key = 0; key < 1000; ++key) ASSERT_TRUE(overlay.put(std::to_string(key), "v"));
  for (const Bytes& part : overlay.parts(10'000)) EXPECT_LE(read_pair_list(part)->size(), 100);
}

TEST(FlowOverlay, ReadsAsTheMapThatItsPartsMake) {
  std::mt19937 random(2);
  const auto key = [&] { return std::to_string(random() % 300); };
  const auto pairs_in = [](const OrderedMap& map, const Bytes& from, const Bytes& to, size_t count) {
    std::vector<std::pair<Bytes, Bytes>> pairs;
    EXPECT_TRUE(map.scan(from, to, [&](BytesView at, BytesView value) {
      pairs.emplace_back(at, value);
      return pairs.size() < count;
    }));
    return pairs;
  };
  InMemoryMap base, model;
  for (int round = 0; round < 50; ++round) {
    Overlay overlay(base);
    for (int i = 0; i < 40; ++i) {
      const std::vector<OrderedMap::Change> change{
          {key(), random() % 3 == 0 ? std::nullopt : std::optional(Bytes(random() % 3, 'v'))}};
      ASSERT_TRUE(overlay.apply(change) && model.apply(change));
      const Bytes from = key(), to = key();
      ASSERT_EQ(*overlay.get(from), *model.get(from));
      ASSERT_EQ(pairs_in(overlay, from, to, 1 + i), pairs_in(model, from, to, 1 + i));
    }
    for (const Bytes& part : overlay.parts(30)) ASSERT_TRUE(base.apply(*read_pair_list(part)));
  }
  EXPECT_EQ(pairs_in(base, "", "a", 1000), pairs_in(model, "", "a", 1000));
  EXPECT_EQ(read_pair_list("\x05\x01k\x01").error().code, ErrorCode::corrupt);
}

}  // namespace
}  // namespace asterism::streams
