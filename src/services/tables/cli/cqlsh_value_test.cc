#include "services/tables/cli/cqlsh_value.h"

#include <gtest/gtest.h>

#include "services/tables/language/literal.h"
#include "services/tables/language/user_types.h"

namespace asterism {
namespace cqlsh_value_test {

/// As a literal of CQL, or the error.
std::string read(std::string_view type_name, std::string_view text) {
  tables::UserTypes types;
  EXPECT_TRUE(tables::add_user_type(
      {.keyspace = "ks", .name = "u", .fields = {{"s", "text"}, {"d", "date"}, {"Z z", "int"}}}, types));
  const auto type = tables::DataType::parse(type_name, &types);
  const auto value = read_cqlsh_value(*type, text);
  return value ? to_display(*type, *value) : value.error().message;
}

TEST(CqlshValue, HasEmptyNullsBareDatesAndRenamedFields) {
  EXPECT_EQ(read("list<frozen<u>>", "[{s: 'it''s, }', d: , field_2_: }, {s: , d: 2020-01-02, field_2_: 7}]"),
            R"([{s: 'it''s, }'}, {d: '2020-01-02', "Z z": 7}])");
  EXPECT_EQ(read("map<time, frozen<tuple<int, text>>>", "{10:00:00.000000000: (, '')}"),
            "{'10:00:00.000000000': (null, '')}");
}

TEST(CqlshValue, IsRefusedIfItIsCutOrWrong) {
  EXPECT_EQ(read("frozen<u>", "{s: 'a"), "the value is malformed at 'a'");
  EXPECT_EQ(read("frozen<u>", "{x: 1}"), "type u has no field 'x'");
  EXPECT_EQ(read("list<int>", "[1, 2"), "the value is malformed at ''");
  EXPECT_EQ(read("map<int, int>", "{1}"), "the value is malformed at ''");
  EXPECT_EQ(read("list<int>", "[1, , 2]"), "null is not supported inside collections");
}

}  // namespace cqlsh_value_test
}  // namespace asterism
