#include "services/tables/cql/plan/nearest.h"

#include <gmock/gmock.h>

#include "services/tables/cql/execute_test.h"

namespace asterism::cql::testing::nearest_test {

using ::testing::HasSubstr;

struct Nearest : Fixture {
  Nearest() {
    EXPECT_EQ(run("CREATE TABLE t (k int, c int, v vector<float, 2>, b blob, PRIMARY KEY (k, c))"), "applied");
    int c = 0;
    for (const char* vector : {"[-1, 0]", "[0, 2]", "[3, 3]", "[9, 0]", "[0, 0]", "[NaN, 1]", "null"}) {
      EXPECT_EQ(run(fmt::format("INSERT INTO t (k, c, v) VALUES ({}, {}, {})", c % 2, c, vector)), "ok");
      ++c;
    }
  }
};

TEST_F(Nearest, GivesTheBestRowsInOnePage) {
  tables_.most_rows = 2;
  EXPECT_EQ(run("SELECT c, v FROM t ORDER BY v ANN OF [1, 0] LIMIT 2"), "3|[9.0, 0.0]\n2|[3.0, 3.0]\n");
  QueryOptions small_pages;
  small_pages.page_size = 1;
  EXPECT_EQ(run("SELECT c FROM t ORDER BY v ANN OF [1, 0] LIMIT 1000", small_pages), "3\n2\n1\n0\n");
  EXPECT_EQ(run("SELECT c FROM t WHERE k = 0 ORDER BY v ANN OF [1, 0] LIMIT 1"), "2\n");
  EXPECT_EQ(run("SELECT c FROM t WHERE c < 2 ORDER BY v ANN OF [1, 0] LIMIT 1 ALLOW FILTERING"), "1\n");
}

TEST_F(Nearest, TheIndexNamesTheSimilarityFunction) {
  const std::string create = "CREATE INDEX ON t (v) USING 'sai' WITH OPTIONS = {'similarity_function': ";
  EXPECT_THAT(run(create + "'near'}"), HasSubstr("was not recognized"));
  EXPECT_EQ(run(create + "'EUCLIDEAN'}"), "applied");
  EXPECT_EQ(run("SELECT c FROM t ORDER BY v ANN OF [1, 0] LIMIT 2"), "4\n0\n");
  EXPECT_THAT(run("SELECT c FROM t WHERE v = [9, 0]"), HasSubstr("ALLOW FILTERING"));
}

TEST_F(Nearest, RefusesWhatHasNoOrderOrNoBound) {
  for (const char* tail : {"v ANN OF [1, 0]", "v ANN OF [1, 0] LIMIT 1001", "v ANN OF [1] LIMIT 1",
                           "c ANN OF [1] LIMIT 1", "v ANN OF [0, 0] LIMIT 1", "v ANN OF [NaN, 0] LIMIT 1",
                           "v ANN OF null LIMIT 1", "v ANN OF [1, 0] DESC LIMIT 1", "v ANN OF [1, 0], c LIMIT 1"})
    EXPECT_EQ(error_of(fmt::format("SELECT c FROM t ORDER BY {}", tail)).code, wire::CqlErrorCode::invalid) << tail;
}

TEST_F(Nearest, KeptRowsAreBounded) {
  const Bytes large(nearest_bytes_max / 8, 'x');
  QueryOptions options;
  options.values = {wire::Value::of(large)};
  for (int c = 0; c < 8; ++c)
    EXPECT_EQ(run(fmt::format("INSERT INTO t (k, c, v, b) VALUES (5, {0}, [{0}, 1], ?)", c), options), "ok");
  EXPECT_EQ(run("SELECT c FROM t WHERE k = 5 ORDER BY v ANN OF [1, 0] LIMIT 1"), "7\n");
  EXPECT_THAT(run("SELECT c FROM t WHERE k = 5 ORDER BY v ANN OF [1, 0] LIMIT 8"), HasSubstr("use a lower LIMIT"));
}

TEST_F(Nearest, SimilarityFunctions) {
  const std::string select =
      "SELECT similarity_cosine(v, [1, 0]), similarity_euclidean([1, 0], v), similarity_dot_product(v, [3, 1]) FROM t "
      "WHERE k = 0 AND c = ";
  EXPECT_EQ(run(select + "0"), "0.0|0.2|-1.0\n");
  EXPECT_EQ(run(select + "6"), "null|null|null\n");
  EXPECT_THAT(run(select + "4"), HasSubstr("all-zero vectors"));
}

}  // namespace asterism::cql::testing::nearest_test
