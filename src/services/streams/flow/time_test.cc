// Watermarks, windows, joins by time and now(), in a flow in memory.
#include <gmock/gmock.h>

#include <random>

#include "services/streams/dataflow/answer.h"
#include "services/streams/flow/step_time.h"
#include "services/streams/flow/test_flow.h"
#include "services/streams/flow/watermarks.h"
#include "services/streams/source/record_decoder.h"
#include "services/streams/types/calendar.h"

namespace asterism::streams::time_test {

using testing::HasSubstr;

constexpr int64_t year_2020 = 1'577'836'800;

/// The sources `a` and `b` have (k, v, at), and a watermark 5 s behind. Times are seconds from 2020 on.
class TimedFlow : public TestFlow {
 public:
  explicit TimedFlow(size_t partitions = 1, std::string_view options = "watermark = '5 s'") {
    for (const char* name : {"a", "b"}) {
      define(fmt::format("CREATE TABLE {0} (k int, v int, at timestamp) WITH (topic = '{0}', event_time = 'at', {1})",
                         name, options));
      topics[entry(name).relation->id].resize(partitions);
    }
    // It brings all views into one flow.
    define("CREATE MATERIALIZED VIEW records AS SELECT count(*) FROM (TABLE a UNION ALL TABLE b) x");
    set_now(0);
  }

  void add(std::string_view source, size_t partition, int64_t second, int64_t key = 0, int64_t value = 0) {
    append(source, partition, fmt::format(R"({{"k": {}, "v": {}, "at": {}000}})", key, value, year_2020 + second));
  }
  /// To the first partition of `a`.
  void add_times(std::initializer_list<const char*> times) {
    for (const char* at : times) append("a", 0, fmt::format(R"({{"at": "{}"}})", at));
    settle();
  }
  void set_now(int64_t second) { now = {.us = (year_2020 + second) * microseconds_per_second}; }

  size_t state_entries(std::string_view view) const {
    const Bytes prefix = layout::state(entry(view).definition.store());
    size_t count = 0;
    EXPECT_TRUE(map.scan(prefix, after_prefix(prefix), [&](BytesView, BytesView) { return ++count > 0; }));
    return count;
  }

  /// As "a0:3" for offset 3 of partition 0.
  std::set<std::string> late(std::string_view view) const {
    const Bytes prefix = layout::late(entry(view).definition.store());
    std::set<std::string> records;
    EXPECT_TRUE(map.scan(prefix, after_prefix(prefix), [&](BytesView key, BytesView value) {
      const Row row = read_stored_row(key.substr(prefix.size()), value)->row;
      records.insert(fmt::format("{}{}:{}", get<std::string>(row[0]), get<int64_t>(row[1]), get<int64_t>(row[2])));
      return true;
    }));
    return records;
  }

  /// A plain SELECT of the records but those named, in pages of 7, as rows() prints it.
  std::string query(const std::string& text, const std::set<std::string>& without = {}) {
    Parameters none{.values = Row()};
    const SqlResult<Statement> bound = streams::bind(*parse_sql(text)->front(), *this, none, {.now = now});
    if (!bound) return "error " + bound.error().message;
    const Query& select = std::get<statement::Select>(*bound).query;
    Answer answer(select.plan, {.visible_columns = select.columns.size()});
    for (size_t input = 0; input < select.plan.inputs.size(); ++input) {
      const Changes all = rows_of(*schema->find(select.plan.inputs[input].relation), without);
      for (size_t at = 0; at < all.size(); at += 7)
        EXPECT_TRUE(answer.add(input, std::span(all).subspan(at, std::min<size_t>(7, all.size() - at)), false));
    }
    EXPECT_TRUE(answer.finish());
    std::map<Bytes, Change> sorted;
    for (Row& row : answer.take(SIZE_MAX)) {
      Bytes key;
      append_row(row, key);
      ++sorted.try_emplace(key, Change{.row = row, .weight = 0}).first->second.weight;
    }
    std::string printed;
    for (const auto& [key, change] : sorted) {
      for (size_t i = 0; i < change.row.size(); ++i) {
        printed += i > 0 ? "," : printed.empty() ? "" : "; ";
        if (!is_null(change.row[i])) append_text(select.columns[i].type, change.row[i], printed);
      }
      if (change.weight > 1) printed += fmt::format(" x{}", change.weight);
    }
    return printed;
  }

 private:
  Changes rows_of(const Entry& source, const std::set<std::string>& without) {
    Changes rows;
    for (int32_t number = 0; const Partition& partition : topics[source.relation->id]) {
      RecordPage page{.partition = number++, .records = partition.records};
      std::erase_if(page.records, [&](const TopicAccess::Record& record) {
        return without.contains(fmt::format("{}{}:{}", source.relation->name, page.partition, record.offset));
      });
      std::ranges::move(RecordDecoder(source, {}).decode(page, page.records).rows, std::back_inserter(rows));
    }
    return rows;
  }
};

constexpr const char* by_day =
    "AS SELECT window_start::date, count(*) FROM tumble(a, at, '1 day') GROUP BY window_start";

TEST(Time, ARowIsLateOnlyWhenItsWindowHasClosed) {
  TimedFlow flow(1, "watermark = '1 minute'");
  flow.define(
      fmt::format("CREATE MATERIALIZED VIEW days {0}; CREATE MATERIALIZED VIEW once WITH (emit = 'close') {0};"
                  "CREATE MATERIALIZED VIEW plain AS SELECT count(*) FROM a",
                  by_day));
  flow.add_times({"2020-01-01 10:00", "2020-01-01 10:05", "2020-01-01 10:02"});
  EXPECT_EQ(flow.rows("days") + " | " + flow.rows("once"), "2020-01-01,3 | ");
  flow.add_times({"2020-01-02 00:00:59", "2020-01-02 00:00:59", "2020-01-01 10:03"});
  EXPECT_EQ(flow.rows("once"), "");
  flow.add_times({"2020-01-02 00:01", "2020-01-01 23:59:59"});
  EXPECT_EQ(flow.rows("days") + " | " + flow.rows("once"), "2020-01-01,4; 2020-01-02,3 | 2020-01-01,4");
  EXPECT_THAT(flow.late("days"), testing::ElementsAre("a0:7"));
  EXPECT_EQ(flow.progress("days").late_rows(), 1u);
  EXPECT_EQ(flow.rows("plain"), "8");
  EXPECT_TRUE(flow.entry("once").relation->only_appends);
}

TEST(Time, OneRecordFromTheFutureMovesNoWatermark) {
  // The records were written in November 2023.
  for (const char* future : {"2099-01-01", "2023-01-01", "2020-01-02 01:00", "infinity"}) {
    TimedFlow flow;
    flow.define(fmt::format("CREATE MATERIALIZED VIEW days WITH (emit = 'close') {}", by_day));
    flow.add_times({future, "2020-01-01 10:00", "2020-01-01 10:01", future, "2020-01-01 10:02", future, "2020-01-01"});
    EXPECT_EQ(flow.rows("days"), "") << future;
    EXPECT_EQ(flow.progress("days").late_rows(), 0u);
  }
  TimedFlow flow;
  flow.define(fmt::format("CREATE MATERIALIZED VIEW days WITH (emit = 'close') {}", by_day));
  flow.add_times({"2020-01-01", "2020-01-01", "2099-01-01", "2099-01-01", "2020-01-01", "2021-01-01", "2021-01-01"});
  EXPECT_EQ(flow.rows("days"), "2020-01-01,3");
}

TEST(Time, WindowsHaveAnOffsetOrAZone) {
  const auto windows = [](const char* call, std::initializer_list<const char*> times) {
    TimedFlow flow;
    flow.add_times(times);
    return flow.query(
        fmt::format("SELECT to_char(window_start, 'Dy DD HH24:MI'), to_char(window_end, 'DD HH24:MI') FROM {}", call));
  };
  EXPECT_EQ(windows("tumble(a, at, '7 days')", {"2020-01-15"}), "Thu 09 00:00,16 00:00");
  EXPECT_EQ(windows("tumble(a, at, '7 days', '4 days')", {"2020-01-15"}), "Mon 13 00:00,20 00:00");
  EXPECT_EQ(windows("tumble(a, at, '1 week', zone => 'UTC')", {"2020-01-15"}), "Mon 13 00:00,20 00:00");
  EXPECT_EQ(windows("hop(a, at, '1 day', '2 days', '-1 hour')", {"2020-01-15"}),
            "Mon 13 23:00,15 23:00; Tue 14 23:00,16 23:00");
  EXPECT_EQ(windows("tumble(a, at, '1 day', zone => 'Europe/Berlin')", {"2020-03-29 12:00", "2020-10-25 22:30"}),
            "Sat 24 22:00,25 23:00; Sat 28 23:00,29 22:00");
  EXPECT_EQ(windows("tumble(a, at, '30 min', zone => 'Europe/Berlin')", {"2020-10-25 00:10", "2020-10-25 01:10"}),
            "Sun 25 00:00,25 00:30; Sun 25 00:30,25 02:00");
  EXPECT_EQ(windows("tumble(a, at, '1 day', '150 min', zone => 'Europe/Berlin')", {"2020-03-29 01:00"}),
            "Sun 29 01:00,30 00:30");
  EXPECT_EQ(windows("tumble(a, at, '1 hour', zone => 'Asia/Kolkata')", {"2020-01-15"}), "Tue 14 23:30,15 00:30");
  EXPECT_THAT(windows("tumble(a, at, '1 hour', zone => '../zoneinfo/UTC')", {}), HasSubstr("not recognized"));
}

struct TimedQuery {
  const char* text;
  /// The same without the function under test. It comes from a plain SELECT too.
  const char* by_definition = nullptr;
  /// A late row may be in some windows, or on one side of a join.
  bool keeps_some_late = false;
};

constexpr const char* sessions_by_definition = R"(
    WITH starts AS (SELECT DISTINCT k, at FROM a x WHERE NOT EXISTS
                      (SELECT FROM a y WHERE y.k = x.k AND y.at < x.at AND y.at + '3 s' >= x.at)),
         placed AS (SELECT x.k, x.at, max(s.at) AS start FROM a x JOIN starts s ON s.k = x.k AND s.at <= x.at
                    GROUP BY x.k, x.at, x._partition, x._offset)
    SELECT k, start, max(at) + '3 s', count(*) FROM placed WHERE k < 9 GROUP BY k, start)";
constexpr const char* lookups_by_definition = R"(
    SELECT at, v, found FROM (
      SELECT a.at, a.v, b.at AS found, row_number() OVER (PARTITION BY a._partition, a._offset ORDER BY b.at DESC) AS n
      FROM a LEFT JOIN b ON a.k = b.k AND b.at <= a.at WHERE a.k < 9) x WHERE n = 1)";

constexpr TimedQuery timed_queries[] = {
    {"SELECT k, window_start, count(DISTINCT v), max(v) FROM tumble(a, at, '4 s') WHERE k < 9 GROUP BY 1, 2"},
    {"SELECT sum(v) FROM tumble(a, at, '4 s', '1 s', zone => 'Asia/Tokyo') WHERE k < 9 GROUP BY window_end"},
    {"WITH u AS (SELECT k, at FROM a UNION ALL SELECT k, at FROM b) "
     "SELECT DISTINCT window_end, k FROM tumble(u, at, '3 s') WHERE k < 9"},
    {"SELECT * FROM (SELECT window_end, k, v, row_number() OVER (PARTITION BY k, window_end ORDER BY v) AS n "
     "FROM tumble(a, at, '6 s') WHERE k < 9) x WHERE n <= 2"},
    {"SELECT x.v, y.v, x.window_start FROM tumble(a, at, '4 s') x LEFT JOIN tumble(b, at, '4 s') y "
     "ON x.k = y.k AND x.window_start = y.window_start WHERE x.k < 9"},
    {"SELECT a.at, b.at, b.v FROM a JOIN b ON a.k = b.k AND b.at BETWEEN a.at - interval '2 s' AND a.at + '3 s' "
     "WHERE a.k < 9"},
    {"SELECT a.at, b.v FROM a LEFT JOIN b ON a.k = b.k AND b.at > a.at AND a.at >= b.at - interval '4 s' WHERE a.k < "
     "9"},
    {"SELECT at, v FROM a WHERE k < 9 AND NOT EXISTS "
     "(SELECT FROM b WHERE a.k = b.k AND b.at >= a.at + '1 s' AND b.at <= a.at + '2 s')"},
    {"WITH j AS (SELECT a.at, b.v FROM a JOIN b ON a.k = b.k AND b.at BETWEEN a.at AND a.at + '2 s' WHERE a.k < 9) "
     "SELECT window_start, sum(v) FROM tumble(j, at, '10 s') GROUP BY 1"},
    {"SELECT k, window_start, window_end, count(*) FROM session(a, at, '3 s', k) WHERE k < 9 GROUP BY 1, 2, 3",
     sessions_by_definition},
    {"SELECT a.at, a.v, r.at AS found FROM a LEFT JOIN as_of(b, at, a.at) r ON a.k = r.k WHERE a.k < 9",
     lookups_by_definition},
    {"SELECT a.v, r.v AS rate FROM a JOIN as_of(b, at, a.at) r ON a.k = r.k AND r.v > 2 WHERE a.k < 9"},
    {"SELECT window_start, k, count(*) FROM hop(a, at, '2 s', '5 s') WHERE k < 9 GROUP BY 1, 2", nullptr, true},
    {"SELECT window_end, k, rank() OVER (PARTITION BY k, window_end ORDER BY v) FROM tumble(a, at, '6 s') WHERE k < 9"},
    {"SELECT window_end, array_agg(v ORDER BY at, v) FROM tumble(a, at, '6 s') WHERE k < 9 GROUP BY k, window_end"},
    {"WITH u AS (SELECT at, n FROM a, unnest(ARRAY[k, v]) n WHERE k < 9) "
     "SELECT window_end, n, count(*) FROM tumble(u, at, '5 s') GROUP BY 1, 2"},
    {"SELECT window_end, n, count(*) FROM tumble(a, at, '5 s'), unnest(ARRAY[k, v]) n WHERE k < 9 GROUP BY 1, 2"},
    // NEXMark's q8, q5 and q7. The first query has the form of q12, and that of sessions is q11.
    {"SELECT p.k, p.v, p.s FROM (SELECT k, v, window_start AS s, window_end AS e FROM tumble(b, at, '5 s') GROUP BY 1, "
     "2, 3, 4) p JOIN (SELECT k, window_start AS s, window_end AS e FROM tumble(a, at, '5 s') GROUP BY 1, 2, 3) x "
     "USING (k, s, e) WHERE k < 9"},
    {"WITH c AS (SELECT k, count(*) AS n, window_start AS s, window_end AS e FROM hop(a, at, '2 s', '10 s') WHERE k < "
     "9 GROUP BY 1, 3, 4) SELECT c.k, c.n FROM c JOIN (SELECT max(n) AS n, s, e FROM c GROUP BY 2, 3) m ON c.s = m.s "
     "AND c.e = m.e AND c.n >= m.n",
     nullptr, true},
    {"SELECT a.at, a.v FROM a JOIN (SELECT max(v) AS v, window_end FROM tumble(a, at, '5 s') GROUP BY 2) m ON a.v = "
     "m.v "
     "WHERE a.at BETWEEN m.window_end - interval '5 s' AND m.window_end AND k < 9",
     nullptr, true},
};

struct TimedRun {
  std::string rows;
  std::set<std::string> late;
  size_t state_entries = 0;
  bool operator==(const TimedRun&) const = default;
};

/// The records follow from `seed`, and the way in which they are read from `order`. Those with the key 9 end all
/// windows.
TimedRun run_timed(const TimedQuery& query, uint32_t seed, uint32_t order, int64_t seconds, bool idles = false) {
  std::mt19937 records(seed), reading(order);
  TimedFlow flow(2, idles ? "watermark = '5 s', idle_timeout = '1 s'" : "watermark = '5 s'");
  std::string text = query.text;
  flow.define(fmt::format("CREATE MATERIALIZED VIEW live (c) AS {0}", text));
  flow.define(fmt::format("CREATE MATERIALIZED VIEW once (c) WITH (emit = 'close') AS {0}", text));
  // Only odd seeds make rows late.
  const uint32_t disorder = seed % 2 == 0 ? 5 : 14;
  for (int64_t second = 0; second < seconds; ++second) {
    for (const char* source : {"a", "a", "b"}) {
      const auto draw = [&](uint32_t end) { return static_cast<int64_t>(records() % end); };
      const int64_t partition = draw(2), time = second - draw(disorder), key = draw(3);
      flow.add(source, partition, time, key, draw(6));
    }
    const PartitionId some{flow.entry(reading() % 2 == 0 ? "a" : "b").relation->id,
                           static_cast<int32_t>(reading() % 2)};
    if (reading() % 8 == 0) flow.stalled = {some};
    for (const char* source : {"a", "b"}) flow.idle[flow.entry(source).relation->id].clear();
    if (idles) flow.idle[some.source] = {some.partition, static_cast<int32_t>(reading() % 2)};
    if (reading() % 4 == 0) flow.latest.wave_rows = 1;
    if (reading() % 3 != 0) flow.step(1 + reading() % 5);
  }
  flow.stalled.clear();
  flow.idle.clear();
  flow.settle();
  const size_t state_entries = flow.state_entries("once");
  for (int i = 0; i < 8; ++i) flow.add(i < 4 ? "a" : "b", i % 2, seconds + 100, 9, 9);
  flow.define(fmt::format("CREATE MATERIALIZED VIEW replay (c) WITH (emit = 'close') AS {0}", text));
  flow.settle();
  EXPECT_EQ(flow.progress("live").failure() + flow.progress("once").failure(), "");
  EXPECT_EQ(flow.rows("once"), flow.rows("live"));
  if (!idles) EXPECT_EQ(flow.rows("replay"), flow.rows("live"));
  if (!idles) EXPECT_EQ(flow.late("replay"), flow.late("live"));
  if (!idles && seed % 2 == 0) EXPECT_THAT(flow.late("live"), testing::IsEmpty());
  if (!query.keeps_some_late || flow.late("live").empty())
    EXPECT_EQ(flow.rows("live"), flow.query(text, flow.late("live")));
  if (query.by_definition != nullptr) EXPECT_EQ(flow.query(text), flow.query(query.by_definition));
  return {.rows = flow.rows("once"), .late = flow.late("once"), .state_entries = state_entries};
}

TEST(Time, ViewsEqualTheirQueriesLessTheLateRowsInAnyOrderOfReading) {
  for (const TimedQuery& query : timed_queries) {
    SCOPED_TRACE(query.text);
    for (uint32_t seed = 0; seed < 2 && !HasFailure(); ++seed) {
      const TimedRun run = run_timed(query, seed, 1, 40);
      EXPECT_NE(run.rows, "");
      EXPECT_EQ(run.late.empty(), seed == 0);
      EXPECT_EQ(run, run_timed(query, seed, 2, 40));
    }
    run_timed(query, 3, 3, 40, true);
  }
}

TEST(Time, StateDoesNotGrowWithTenTimesTheRecords) {
  for (const TimedQuery& query : timed_queries) {
    std::vector<size_t> entries;
    for (const int64_t seconds : {60, 600}) {
      TimedFlow flow;
      flow.define(fmt::format("CREATE MATERIALIZED VIEW v (c) WITH (emit = 'close') AS {}", query.text));
      for (int64_t second = 0; second < seconds; ++second)
        for (const char* source : {"a", "b"}) flow.add(source, 0, second, second % 4, second % 5);
      flow.settle();
      entries.push_back(flow.state_entries("v"));
    }
    // A join stores its latest tag once it has had a large wave.
    EXPECT_LE(entries[1], entries[0] + 1) << query.text;
  }
}

TEST(Time, ARowIsInItsOpenHoppingWindowsAndListedForTheOthers) {
  TimedFlow flow;
  flow.define(
      "CREATE MATERIALIZED VIEW v AS SELECT extract(second FROM window_end)::int, count(*) "
      "FROM hop(a, at, '10 s', '20 s') GROUP BY window_end");
  for (const int second : {15, 25, 12, 1}) flow.add("a", 0, second);
  flow.append("a", 0, "{}");
  flow.settle();
  EXPECT_EQ(flow.rows("v"), "20,1; 30,3; 40,1");
  EXPECT_THAT(flow.late("v"), testing::ElementsAre("a0:2", "a0:3", "a0:4"));
}

constexpr const char* by_ten =
    "CREATE MATERIALIZED VIEW v WITH (emit = 'close') AS "
    "SELECT extract(second FROM window_end)::int, count(*) FROM tumble(a, at, '10 s') GROUP BY window_end";

TEST(Time, AnIdleOrAddedPartitionReopensNoWindow) {
  TimedFlow flow(2, "watermark = '0 s', idle_timeout = '1 s'");
  flow.define(by_ten);
  for (const int second : {1, 2, 15}) flow.add("a", 0, second);
  flow.settle();
  EXPECT_EQ(flow.rows("v"), "");
  EXPECT_EQ(flow.progress("v").inputs(0).slowest_partition(), 1);
  flow.idle[flow.entry("a").relation->id] = {1};
  flow.settle();
  EXPECT_EQ(flow.rows("v"), "10,2");
  flow.idle.clear();
  for (const size_t partition : {1, 2})
    for (const int second : {3, 12, 20}) flow.add("a", partition, second);
  flow.add("a", 0, 20);
  flow.settle();
  EXPECT_EQ(flow.rows("v"), "10,2; 20,3");
  EXPECT_THAT(flow.late("v"), testing::ElementsAre("a1:0", "a2:0"));
}

TEST(Time, AViewWantsItsSlowestPartitionFirst) {
  TimedFlow flow(3);
  flow.define(by_ten);
  for (const int partition : {0, 1, 2, 0, 1, 2}) flow.add("a", partition, 10 * partition);
  flow.settle();
  const RelationId a = flow.entry("a").relation->id;
  const proto::Progress closing = flow.progress("v"), counting = flow.progress("records");
  const std::set<PartitionPlace> unread{{{a, 1}, 2}, {{a, 2}, 2}};
  std::vector<ViewProgress> views{{.view = &flow.entry("v"), .progress = &closing}};
  EXPECT_EQ(most_wanted(*flow.schema, views, unread), (std::set<PartitionPlace>{{{a, 1}, 2}}));
  views.push_back({.view = &flow.entry("records"), .progress = &counting});
  EXPECT_EQ(most_wanted(*flow.schema, views, unread), unread);
}

TEST(Time, ALookupDoesNotWaitForIdleVersions) {
  TimedFlow flow(1, "watermark = '0 s', idle_timeout = '1 s'");
  flow.define("CREATE MATERIALIZED VIEW v AS SELECT a.v, r.v AS rate FROM a JOIN as_of(b, at, a.at) r USING (k)");
  for (const int rate : {8, 7}) flow.add("b", 0, 0, 0, rate);
  for (const int second : {0, 10, 20}) flow.add("a", 0, second, 0, second);
  flow.settle();
  EXPECT_EQ(flow.rows("v"), "");
  flow.idle[flow.entry("b").relation->id] = {0};
  flow.settle();
  EXPECT_EQ(flow.rows("v"), "0,7; 10,7");
}

TEST(Time, ViewsOfWindowsCloseToo) {
  TimedFlow flow;
  flow.define("CREATE VIEW odd AS SELECT at FROM a WHERE v = 1");
  flow.define(
      "CREATE MATERIALIZED VIEW fine AS SELECT window_start AS at, count(*) FROM tumble(odd, at, '2 s') GROUP BY 1");
  const char* const coarse =
      "WITH (emit = 'close') AS SELECT extract(second FROM window_end)::int, sum(count) "
      "FROM hop(fine, at, '10 s', '20 s') GROUP BY window_end";
  flow.define(fmt::format("CREATE MATERIALIZED VIEW early {}", coarse));
  for (int second = 0; second < 40; ++second) {
    flow.add("a", 0, second, 0, second % 2);
    if (second == 25) flow.define(fmt::format("CREATE MATERIALIZED VIEW later {}", coarse));
    flow.latest.wave_rows = 1;
    flow.step();
  }
  flow.settle();
  EXPECT_EQ(flow.rows("early"), "10,5; 20,10; 30,10");
  EXPECT_EQ(flow.rows("later"), flow.rows("early"));
}

TEST(Time, VeryManyRowsCloseInSeveralSteps) {
  TimedFlow flow;
  flow.define(
      "CREATE MATERIALIZED VIEW v WITH (emit = 'close') AS SELECT k FROM tumble(a, at, '10 s') GROUP BY k, window_end");
  flow.define(
      "CREATE MATERIALIZED VIEW s WITH (emit = 'close') AS SELECT count(k) FROM session(a, at, '1 s') GROUP BY "
      "window_end");
  for (int key = 0; key < 9000; ++key) flow.add("a", 0, 1, key);
  flow.settle();
  flow.add("a", 0, 100);
  ASSERT_TRUE(flow.step());
  EXPECT_TRUE(is_closing(flow.progress("v")));
  EXPECT_LT(flow.progress("v").rows(), 9000);
  EXPECT_EQ(flow.rows("s"), "");
  flow.settle();
  EXPECT_EQ(flow.progress("v").rows(), 9000);
  EXPECT_EQ(flow.rows("s"), "9000");
  EXPECT_LT(flow.state_entries("v") + flow.state_entries("s"), 10u);
}

TEST(Time, RowsEnterAndLeaveByNow) {
  for (const char* filter :
       {"at > now() - interval '10 s'", "now() >= at AND at + '7 s' >= localtimestamp", "at < current_timestamp",
        "date_trunc('minute', at) = date_trunc('minute', now() + '30 s')", "at::date >= current_date + 1",
        "now() - at < '9 s' AND '4 s' >= at - now()",
        "at BETWEEN now() - interval '5 s' AND now() + interval '5 s' AND k = 1"}) {
    TimedFlow flow;
    const std::string text = fmt::format("SELECT k, count(*), sum(_offset) FROM a WHERE {} GROUP BY k", filter);
    flow.define(fmt::format("CREATE VIEW plain AS {}; CREATE MATERIALIZED VIEW v AS TABLE plain", text));
    std::mt19937 random(1);
    for (int second = -40; second < 50; second += 1 + static_cast<int>(random() % 3)) {
      flow.now = {.us = (year_2020 + second) * microseconds_per_second + (second % 2 == 0 ? 0 : due_grain_us)};
      flow.add("a", 0, second - 15 + static_cast<int>(random() % 30), second & 1);
      flow.settle();
      ASSERT_EQ(flow.rows("v"), flow.query(text)) << filter << " at " << second;
      ASSERT_EQ(flow.query("TABLE plain"), flow.query(text));
    }
    flow.set_now(200'000);
    flow.settle();
    EXPECT_EQ(flow.rows("v"), flow.query(text));
    EXPECT_LE(flow.state_entries("v"), 3u) << filter;
  }
}

TEST(Time, NowNeverGoesBackAndWaitsForATrustedClock) {
  TestFlow flow;
  const auto at = [](int64_t second) { return second * microseconds_per_second + unix_epoch_timestamp; };
  const auto move_to = [&](int64_t second) {
    flow.now = {.us = second * microseconds_per_second};
    flow.settle();
    return flow.rows("v");
  };
  flow.define(
      "CREATE TABLE t (at timestamptz);"
      "CREATE MATERIALIZED VIEW v AS SELECT count(*) FROM t WHERE at > now() - interval '10 s'");
  move_to(year_2020);
  const Changes rows{{.row = {at(year_2020 - 20)}}, {.row = {at(year_2020)}}, {.row = {at(year_2020 + 5)}}};
  EXPECT_EQ(flow.write("t", rows), "ok");
  EXPECT_EQ(flow.rows("v"), "2");
  flow.trusts_now = false;
  EXPECT_EQ(move_to(year_2020 + 1'000'000), "2");
  flow.trusts_now = true;
  EXPECT_EQ(move_to(year_2020 + 10), "1");
  EXPECT_EQ(move_to(year_2020 - 1000), "1");
  EXPECT_TRUE(is_ahead_of_clock(flow.progress("v"), flow.now));
  for (const Change& change : rows) EXPECT_EQ(flow.write("t", {{.row = change.row, .weight = -1}}), "ok");
  EXPECT_EQ(flow.rows("v"), "0");
  EXPECT_EQ(move_to(year_2020 + 100), "0");
}

TEST(Time, WhatCannotCloseIsRefused) {
  TimedFlow flow;
  flow.define("CREATE TABLE t (k int, at timestamp)");
  const auto state_of = [&](const std::string& text) {
    const SqlStatus defined = flow.try_define(text);
    return defined ? "ok" : defined.error().state;
  };
  for (const char* rest :
       {"WITH (emit = 'close') AS SELECT count(*) FROM a",
        "WITH (emit = 'close') AS SELECT count(*) FROM tumble(t, at, '1 s') GROUP BY window_end",
        "WITH (emit = 'close') AS SELECT count(*) FROM tumble(a, at, '1 s') JOIN t USING (k) GROUP BY window_end",
        "AS SELECT k FROM session(t, at, '1 s')", "AS SELECT k, now() FROM a",
        "AS SELECT a.k FROM a JOIN as_of(t, at, a.at) r USING (k)",
        "AS SELECT a.k FROM a LEFT JOIN as_of(b, at, a.at) r ON r.v > 1", "AS SELECT k FROM as_of(b, at, at)",
        "AS SELECT k FROM a WHERE at > now() OR k = 1", "AS SELECT k FROM a WHERE at > now() - interval '1 month'",
        "AS SELECT k FROM a WHERE extract(hour FROM now()) = k"})
    EXPECT_EQ(state_of(fmt::format("CREATE MATERIALIZED VIEW v {}", rest)), "0A000") << rest;
  for (const char* options :
       {"watermark = '1 s'", "event_time = 'at', watermark = '1 s', lateness = '1 s'",
        "event_time = 'at', lateness = '1 s', idle_timeout = '1 s'",
        "event_time = 'at', watermark = '1 s', idle_timeout = '0 s'", "event_time = 'at', watermark = '1 s', upsert",
        "event_time = 'at', watermark = '1 year'"})
    EXPECT_EQ(state_of(fmt::format("CREATE TABLE s (at timestamp) WITH (topic = 's', {})", options)), "22023")
        << options;
  EXPECT_EQ(state_of("CREATE MATERIALIZED VIEW v WITH (emit = 'never') AS TABLE a"), "22023");
}

}  // namespace asterism::streams::time_test
