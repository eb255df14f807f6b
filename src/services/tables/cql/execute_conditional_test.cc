#include <gmock/gmock.h>

#include "services/tables/cql/execute_test.h"

namespace asterism::cql::testing {
namespace execute_conditional_test {

using ::testing::HasSubstr;

class Conditions : public Fixture {
 protected:
  Conditions() { run("CREATE TABLE t (k int, c int, s int static, l list<int>, v int, PRIMARY KEY (k, c))"); }
  std::string batch(std::string_view statements) { return run(fmt::format("BEGIN BATCH {} APPLY BATCH", statements)); }
};

TEST_F(Conditions, ARefusalShowsWhatIsStored) {
  EXPECT_EQ(run("UPDATE t SET v = 1 WHERE k = 1 AND c = 2 IF EXISTS"), "false\n");
  EXPECT_EQ(run("INSERT INTO t (k, c, v) VALUES (1, 2, 3) IF NOT EXISTS"), "true\n");
  EXPECT_EQ(run(R"(INSERT INTO t JSON '{"k": 1, "c": 2}' IF NOT EXISTS)"), "false|1|2|null|null|3\n");
  EXPECT_EQ(run("UPDATE t SET s = 1 WHERE k = 1 IF s = 5"), "false|null\n");
  EXPECT_EQ(run("UPDATE t SET s = 7 WHERE k = 1 AND c = 2 IF s = null AND v IN (2, 3)"), "true\n");
  EXPECT_EQ(run("DELETE FROM t WHERE k = 1 AND c = 2 IF s = 7 AND v > 3"), "false|3|7\n");
  EXPECT_EQ(batch("INSERT INTO t (k, c) VALUES (1, 9); DELETE FROM t WHERE k = 1 AND c = 2 IF v = 0"), "false|1|2|3\n");
  EXPECT_EQ(batch("INSERT INTO t (k, c) VALUES (1, 9); DELETE FROM t WHERE k = 1 AND c = 2 IF v = 3"), "true\n");
  EXPECT_EQ(selected("c"), "9");
  batch("DELETE FROM t WHERE k = 1 AND c > 0; INSERT INTO t (k, c) VALUES (1, 4) IF NOT EXISTS");
  EXPECT_EQ(selected("c"), "4");
}

TEST_F(Conditions, AddToNumbersAndTexts) {
  run("CREATE TABLE a (k int PRIMARY KEY, n int, none int, price decimal, x text)");
  run("INSERT INTO a (k, n, price, x) VALUES (1, 5, 1.50, '')");
  EXPECT_EQ(run("UPDATE a SET n = n + 2, none += 1, price = price - 0.25, x += 'ab', n += 10 WHERE k = 1 IF n = 5"),
            "true\n");
  EXPECT_EQ(run("UPDATE a SET n = n + 2 WHERE k = 1 IF n = 5"), "false|17\n");
  EXPECT_EQ(run("SELECT n, none, price, x FROM a"), "17|null|1.25|ab\n");
  for (const char* refused :
       {"n += 1 WHERE k = 1", "n += null WHERE k = 1 IF EXISTS", "x -= 'a' WHERE k = 1 IF EXISTS"})
    EXPECT_THAT(run(fmt::format("UPDATE a SET {}", refused)), HasSubstr("error: Invalid")) << refused;
}

TEST_F(Conditions, ElementsAndFields) {
  run("CREATE TYPE p (x int, y int)");
  run("CREATE TABLE e (k int PRIMARY KEY, m map<text, int>, l list<int>, u p, none set<int>, v int)");
  run("INSERT INTO e (k, m, l, u) VALUES (1, {'a': 1}, [5, 6], {x: 1})");
  for (const char* condition : {"m['a'] = 1", "m['b'] = null", "m CONTAINS 1", "m CONTAINS KEY 'a'", "l[1] >= 6",
                                "l[2] != 1", "l < [5, 7]", "u.x = 1", "u.y = null", "u = {x: 1}", "none = {}"})
    EXPECT_EQ(run(fmt::format("UPDATE e SET v = 1 WHERE k = 1 IF {}", condition)), "true\n") << condition;
  for (const char* condition : {"m['a'] = null", "m['b'] < 1", "l CONTAINS 1", "l IN ()", "u.x != 1", "u = null"})
    EXPECT_THAT(run(fmt::format("UPDATE e SET v = 1 WHERE k = 1 IF {}", condition)), HasSubstr("false")) << condition;
  for (const char* condition : {"m[null] = 1", "l[-1] = 1", "v < null", "k = 1", "u.z = 1", "v.x = 1", "none[1] = 1"})
    EXPECT_EQ(error_of(fmt::format("DELETE FROM e WHERE k = 1 IF {}", condition)).code, wire::CqlErrorCode::invalid);
}

TEST_F(Conditions, ListsKeepTheOrderOfPaxosWhateverTheClockSays) {
  const auto append = [](int value) {
    return fmt::format("UPDATE t SET l += [{}] WHERE k = 1 AND c = 1 IF v = null;", value);
  };
  batch(append(1) + append(2) + append(3));
  run(append(4));
  run("UPDATE t SET l[0] = 0, l -= [2] WHERE k = 1 AND c = 1 IF EXISTS");
  EXPECT_EQ(selected("l"), "[0, 3, 4]");
}

TEST_F(Conditions, StayWithinOnePartition) {
  EXPECT_THAT(run("DELETE FROM t WHERE k IN (1, 2) AND c = 1 IF EXISTS"), HasSubstr("IN on the partition key"));
  EXPECT_THAT(run("DELETE FROM t WHERE k = 1 AND c IN () IF EXISTS"), HasSubstr("IN on the clustering key"));
  EXPECT_THAT(run("DELETE FROM t WHERE k = 1 IF EXISTS"), HasSubstr("must restrict all PRIMARY KEY columns"));
  EXPECT_THAT(batch("DELETE s FROM t WHERE k = 1 IF EXISTS; DELETE FROM t WHERE k = 2"),
              HasSubstr("multiple partitions"));
  EXPECT_THAT(batch("DELETE s FROM t WHERE k = 1 IF EXISTS; DELETE s FROM t WHERE k = 1 IF s = 1"),
              HasSubstr("Cannot mix"));
}

TEST_F(Conditions, NeedThePermissionToRead) {
  const Need read{Permission::read, table_resource("ks", "t")};
  EXPECT_EQ(std::ranges::count(plan("DELETE s FROM t WHERE k = 1")->needs, read), 0);
  EXPECT_EQ(std::ranges::count(plan("DELETE s FROM t WHERE k = 1 IF EXISTS")->needs, read), 1);
  EXPECT_EQ(std::ranges::count(plan("BEGIN BATCH DELETE s FROM t WHERE k = 1 IF s = 1 APPLY BATCH")->needs, read), 1);
}

TEST_F(Conditions, ATimeoutSaysWhetherTheWriteIsDecided) {
  tables_.failure.emplace().kind = tables::RequestFailure::Kind::timeout;
  for (const wire::WriteType type : {wire::WriteType::cas, wire::WriteType::simple}) {
    tables_.failure->of_commit = type == wire::WriteType::simple;
    EXPECT_EQ(std::get<wire::WriteTimeoutDetail>(error_of("DELETE s FROM t WHERE k = 1 IF EXISTS").detail).write_type,
              type);
  }
}

class CounterStatements : public Fixture {};

TEST_F(CounterStatements, AddSubtractAndDelete) {
  const char* create = "CREATE TABLE t (k int, c int, s counter static, n counter, PRIMARY KEY (k, c))";
  ASSERT_EQ(run(create), "applied");
  run("UPDATE t SET n = n + 5, s += 1, n -= 2 WHERE k = 1 AND c = 1");
  run("UPDATE t SET n = n -10 WHERE k = 1 AND c = 1");
  EXPECT_EQ(selected("s, n"), "1|-7");
  EXPECT_EQ(selected("sum(n), avg(n), n - s, n * 0.5, -n, abs(n), counter_as_blob(s)"),
            "-7|-7|-8|-3.5|7|7|0x0000000000000001");
  EXPECT_EQ(run("UPDATE t SET n += 2 * 3 - 6 WHERE k = 1 AND c = 1"), "ok");
  run("BEGIN COUNTER BATCH DELETE n FROM t WHERE k = 1 AND c = 1; UPDATE t SET n += 1, s += 1 WHERE k = 1 AND c = 1 "
      "APPLY BATCH");
  EXPECT_EQ(selected("s, n"), "2|null");
  for (const char* statement :
       {"UPDATE t SET s = 1 WHERE k = 1", "UPDATE t SET s += null WHERE k = 1", "INSERT INTO t (k, s) VALUES (1, 1)",
        "UPDATE t USING TTL 1 SET s += 1 WHERE k = 1", "UPDATE t SET s += 1 WHERE k = 1 IF EXISTS",
        "BEGIN BATCH UPDATE t SET s += 1 WHERE k = 1 APPLY BATCH",
        "CREATE TABLE u (k int PRIMARY KEY, n counter, v int)"})
    EXPECT_EQ(error_of(statement).code, wire::CqlErrorCode::invalid) << statement;
  run("ALTER TABLE t DROP (s, n)");
  EXPECT_THAT(run("ALTER TABLE t ADD v int"), HasSubstr("in a counter table"));
}

}  // namespace execute_conditional_test
}  // namespace asterism::cql::testing
