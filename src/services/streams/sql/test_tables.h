// A fixture with two small tables.
#pragma once

#include <gtest/gtest.h>

#include <source_location>

#include "services/streams/sql/test_database.h"

namespace asterism::streams {

class TestTables : public testing::Test {
 protected:
  TestTables() {
    check("CREATE TABLE t (a int PRIMARY KEY, b int, c text)", "");
    check("INSERT INTO t VALUES (1, 10, 'x'), (2, 20, 'y'), (3, NULL, 'x')", "");
    check("CREATE TABLE u (a int8, d int)", "");
    check("INSERT INTO u VALUES (1, 100), (2, 200), (2, 300), (4, 400), (NULL, 500)", "");
  }

  /// `expected` is as TestDatabase::run() yields it.
  void check(std::string_view sql, std::string_view expected,
             std::source_location caller = std::source_location::current()) {
    const testing::ScopedTrace trace(caller.file_name(), static_cast<int>(caller.line()),
                                     std::string(sql.substr(0, 200)));
    EXPECT_EQ(database.run(sql), expected);
  }

  Plan plan_for(std::string_view sql) const { return database.bound<statement::Select>(sql).query.plan; }

  TestDatabase database;
};

}  // namespace asterism::streams
