#include "services/tables/language/vector_value.h"

#include <gtest/gtest.h>

#include "services/tables/language/literal.h"
#include "services/tables/protocol/wire_type.h"

namespace asterism::tables {

TEST(Vectors, HaveCassandrasBytes) {
  struct Case {
    const char* type;
    const char* literal;
    const char* hex;
  };
  for (const Case& each :
       {Case{"vector<float, 2>", "[1.0, -2.0]", "3f800000c0000000"}, Case{"vector<text, 2>", "['ab', '']", "02616200"},
        Case{"vector<smallint, 1>", "[7]", "020007"}, Case{"vector<vector<boolean, 2>, 1>", "[[true, false]]", "0100"},
        Case{"vector<frozen<map<int, text>>, 1>", "[{}]", "0400000000"}}) {
    const DataType type = DataType::parse(each.type).value();
    const Bytes value = from_text(type, each.literal).value();
    EXPECT_EQ(type.to_string(), each.type);
    EXPECT_EQ(to_hex(value), each.hex);
    EXPECT_EQ(to_text(type, value), each.literal);
    EXPECT_EQ(data_type_of(cql::wire::wire_type_of(type)).value(), type);
    EXPECT_FALSE(validate(type, value + "x"));
    for (size_t size = 0; size < value.size(); ++size) EXPECT_FALSE(validate(type, value.substr(0, size)));
  }
}

TEST(Vectors, TypesAreBounded) {
  EXPECT_TRUE(DataType::parse("vector<vector<float, 256>, 256>"));
  for (const char* text : {"vector<int, 0>", "vector<int>", "vector<counter, 1>", "vector<int, 99999999999999999999>",
                           "vector<vector<float, 256>, 257>", "tuple<int, vector<int, 65536>>"})
    EXPECT_FALSE(DataType::parse(text)) << text;
}

}  // namespace asterism::tables
