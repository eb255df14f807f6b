// A flow that takes summaries ends as one that reads the records itself.
#include "services/streams/flow/summary.h"

#include <random>

#include "services/streams/flow/test_flow.h"

namespace asterism::streams::summary_test {

constexpr const char* sources = R"(
  CREATE TABLE a (k int, v int, x numeric, f float8, span interval, tags int[], at timestamp) WITH (topic = 'a');
  CREATE TABLE timed (k int, v int, at timestamp) WITH (topic = 'a', event_time = 'at', watermark = '3 s');
  CREATE TABLE lenient (k int, v int, at timestamp) WITH (topic = 'a', event_time = 'at', lateness = '3 s');
  CREATE MATERIALIZED VIEW one_flow AS SELECT count(*) FROM (SELECT k FROM a UNION ALL SELECT k FROM timed
                                                             UNION ALL SELECT k FROM lenient) x)";

constexpr const char* views[] = {
    "AS TABLE a",
    "AS SELECT 10 / v, k FROM a WHERE k > 0",
    ("AS SELECT count(*), count(v) n, sum(v), avg(x), min(x), max(f), stddev(f), var_pop(x), sum(f) f, sum(span) span "
     "FROM a"),
    "AS SELECT x, bool_and(v > 0), bool_or(v > 8), sum(v) FILTER (WHERE k = 1), min(tags) FROM a GROUP BY x",
    "AS SELECT DISTINCT k, f FROM a",
    "AS SELECT k, count(DISTINCT v), array_agg(v ORDER BY v) FROM a GROUP BY k",
    "AS SELECT tag, count(*) FROM a, unnest(tags) tag GROUP BY tag",
    "AS SELECT name, sum(v) FROM a LEFT JOIN (VALUES (1, 'one'), (2, 'two')) n (k, name) USING (k) GROUP BY name",
    "AS SELECT k, v FROM a WHERE v = (SELECT max(v) FROM a)",
    "AS SELECT k, (SELECT v FROM a WHERE v > 100) FROM a WHERE v = 1",
    "AS SELECT k, sum(v) FROM (SELECT k, v FROM a UNION ALL SELECT v, k FROM a WHERE v < 3) x GROUP BY k",
    "AS SELECT k, v FROM a ORDER BY v DESC, k LIMIT 5",
    "AS SELECT k, count(*) FROM lenient GROUP BY k",
    "WITH (emit = 'close') AS SELECT window_start, k, sum(v) FROM tumble(timed, at, '5 s') GROUP BY 1, 2",
    "AS SELECT window_start, count(*) FROM hop(timed, at, '2 s', '6 s') GROUP BY 1"};

std::string random_record(std::mt19937& random, int64_t second) {
  constexpr const char* numbers[] = {"1", "1.0", "1.00", "-2.5", "0.1", "\"NaN\"", "null", "1e20"};
  const auto number = [&] { return numbers[random() % (random() % 50 == 0 ? 8 : 5)]; };
  if (random() % 40 == 0) return "no JSON";
  const int64_t delay = random() % 10 == 0 ? 9 : 0;
  return fmt::format(R"({{"k": {}, "v": {}, "x": {}, "f": {}, "span": "{} days", "tags": [{}, {}], "at": {}000}})",
                     random() % 3, random() % 10, number(), number(), random() % 40, random() % 4, random() % 4,
                     1'577'836'800 + second - delay);
}

/// Of its errors or its late rows.
std::vector<std::pair<Bytes, Bytes>> entries_below(const TestFlow& flow, const Bytes& prefix) {
  std::vector<std::pair<Bytes, Bytes>> entries;
  EXPECT_TRUE(flow.map.scan(prefix, after_prefix(prefix), [&](BytesView key, BytesView value) {
    entries.emplace_back(key, value);
    return true;
  }));
  return entries;
}

void run(TestFlow& flow, uint32_t seed) {
  std::mt19937 random(seed);
  flow.define(sources);
  for (const char* source : {"a", "timed", "lenient"}) flow.topics[flow.entry(source).relation->id].resize(3);
  for (size_t number = 0; number < std::size(views); ++number) {
    flow.define(fmt::format("CREATE MATERIALIZED VIEW v{} {}", number, views[number]));
    for (int64_t i = 0; i < 30; ++i) {
      const size_t partition = random() % 3;
      const std::string record = random_record(random, (static_cast<int64_t>(number) * 30 + i) / 4);
      for (const char* source : {"a", "timed", "lenient"}) flow.append(source, partition, record);
    }
    for (auto steps = random() % 4; steps > 0; --steps) flow.step(1 + random() % 20);
  }
  flow.settle();
}

TEST(Summaries, GiveTheSameRowsErrorsAndLateRows) {
  for (uint32_t seed = 1; seed <= 4; ++seed) {
    TestFlow alone, spread;
    spread.piece_rows = seed * seed;
    run(alone, seed);
    run(spread, seed);
    EXPECT_GT(spread.summarized_records, 1000U);
    EXPECT_GT(alone.progress("v13").late_rows(), 0U);
    for (size_t number = 0; number < std::size(views); ++number) {
      SCOPED_TRACE(views[number]);
      const std::string name = fmt::format("v{}", number);
      const StoreId store = alone.entry(name).definition.store();
      EXPECT_TRUE(spread.progress(name).is_filled());
      EXPECT_NE(alone.rows(name), "");
      EXPECT_EQ(spread.rows(name), alone.rows(name));
      EXPECT_EQ(entries_below(spread, layout::errors(store)), entries_below(alone, layout::errors(store)));
      EXPECT_EQ(entries_below(spread, layout::late(store)), entries_below(alone, layout::late(store)));
      EXPECT_EQ(spread.progress(name).late_rows(), alone.progress(name).late_rows());
      EXPECT_EQ(spread.progress(name).records(), alone.progress(name).records());
    }
  }
}

TEST(Summaries, HaveOneRowForEachGroup) {
  TestFlow flow;
  flow.piece_rows = 100;
  flow.define("CREATE TABLE a (k int, v int) WITH (topic = 'a')");
  flow.define("CREATE MATERIALIZED VIEW sums AS SELECT k, sum(v) FROM a GROUP BY k");
  for (int i = 0; i < 1000; ++i) flow.append("a", 0, fmt::format(R"({{"k": {}, "v": {}}})", i % 2, i));
  flow.settle();
  EXPECT_EQ(flow.rows("sums"), "0,249500; 1,250000");
  EXPECT_EQ(flow.summarized_records, 1000U);
  EXPECT_LT(flow.summary_bytes, 150U);
}

TEST(Summaries, AreNotTakenByAPartitionThatHasBeenIdle) {
  TestFlow flow;
  flow.piece_rows = 100;
  flow.define(
      "CREATE TABLE a (at timestamp) WITH (topic = 'a', event_time = 'at', watermark = '0 s', idle_timeout = '1 s')");
  flow.define(
      "CREATE MATERIALIZED VIEW days AS SELECT window_start::date, count(*) FROM tumble(a, at, '1 day') GROUP BY "
      "window_start");
  const RelationId source = flow.entry("a").relation->id;
  flow.topics[source].resize(2);
  flow.idle[source] = {1};
  for (const char* day : {"01", "05", "05"}) flow.append("a", 0, fmt::format(R"({{"at": "2020-01-{}"}})", day));
  flow.settle();
  flow.idle[source] = {};
  flow.append("a", 1, R"({"at": "2020-01-01"})");
  flow.settle();
  EXPECT_EQ(flow.rows("days"), "2020-01-01,1; 2020-01-05,2");
  EXPECT_EQ(flow.progress("days").late_rows(), 1U);
}

}  // namespace asterism::streams::summary_test
