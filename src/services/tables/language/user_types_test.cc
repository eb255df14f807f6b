#include "services/tables/language/user_types.h"

#include <gtest/gtest.h>

#include "services/tables/language/literal.h"

namespace asterism::tables {
namespace user_types_test {

DataType type_with(std::vector<FieldDefinition> fields) {
  return make_user_type({"ks", "u", std::move(fields)}, {}).value();
}

Bytes key_of(const DataType& type, std::string_view literal, bool descending) {
  Bytes key;
  encode_ordered(type, from_text(type, literal).value(), descending, key);
  return key;
}

TEST(UserTypeKeys, HaveTheOrderOfValues) {
  const DataType type = type_with({{"a", "int"}, {"b", "text"}});
  const std::vector<std::string> ascending = {"{a: null}", "{b: ''}",       "{b: 'x'}", "{a: -1}",
                                              "{a: 0}",    "{a: 0, b: ''}", "{a: 1}"};
  for (size_t i = 1; i < ascending.size(); ++i) {
    EXPECT_LT(compare(type, *from_text(type, ascending[i - 1]), *from_text(type, ascending[i])), 0);
    EXPECT_LT(key_of(type, ascending[i - 1], false), key_of(type, ascending[i], false));
    EXPECT_GT(key_of(type, ascending[i - 1], true), key_of(type, ascending[i], true));
  }
}

TEST(UserTypeKeys, DoNotDependOnAddedFields) {
  const DataType before = type_with({{"a", "int"}});
  const DataType after = type_with({{"a", "int"}, {"b", "text"}});
  EXPECT_EQ(to_hex(key_of(before, "{a: 1}", false)), "01018000ff00ff010000");
  for (const bool descending : {false, true}) {
    EXPECT_EQ(key_of(before, "{a: 1}", descending), key_of(after, "{a: 1}", descending));
    const Bytes newer = key_of(after, "{a: 1, b: 'x'}", descending);
    ByteReader in(newer);
    Bytes value;
    ASSERT_TRUE(decode_ordered(before, in, descending, value));
    EXPECT_TRUE(in.at_end());
    EXPECT_EQ(to_text(before, value), "{a: 1}");
  }
  EXPECT_TRUE(extends(after, before));
  EXPECT_FALSE(extends(before, after));
}

TEST(UserTypeDefinitions, ResolveInAnyOrderButNotInCircles) {
  const TypeDefinition outer{"ks", "a", {{"f", "list<frozen<ks.\"int\">>"}}};
  const auto types = make_user_types({outer, {"ks", "int", {{"f", "int"}}}});
  ASSERT_TRUE(types);
  EXPECT_EQ(definition_of(types->at("a")).fields[0].type, "list<frozen<\"int\">>");
  EXPECT_FALSE(make_user_types({outer, {"ks", "int", {{"f", "frozen<a>"}}}}));
}

TEST(UserTypeDefinitions, HaveLimits) {
  UserTypes types;
  std::string inner = "int";
  for (int depth = 2; depth <= max_type_depth + 1; ++depth) {
    EXPECT_EQ(add_user_type({"ks", fmt::format("d{}", depth), {{"f", inner}}}, types).has_value(),
              depth <= max_type_depth);
    inner = fmt::format("frozen<d{}>", depth);
  }
  TypeDefinition wide{"ks", "wide", {}};
  for (size_t i = 0; i < max_type_fields; ++i) wide.fields.push_back({std::to_string(i), "int"});
  EXPECT_TRUE(make_user_type(wide, types));
  wide.fields.push_back({"more", "int"});
  EXPECT_FALSE(make_user_type(wide, types));
  EXPECT_FALSE(make_user_type({"ks", std::string(max_type_name_bytes + 1, 'n'), {{"f", "int"}}}, types));
  while (types.size() < max_keyspace_types)
    ASSERT_TRUE(add_user_type({"ks", std::to_string(types.size()), {{"f", "int"}}}, types));
  EXPECT_FALSE(add_user_type({"ks", "more", {{"f", "int"}}}, types));
}

}  // namespace user_types_test
}  // namespace asterism::tables
