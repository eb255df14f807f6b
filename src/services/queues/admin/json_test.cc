#include "services/queues/admin/json.h"

#include <gmock/gmock.h>

#include <boost/json.hpp>

namespace asterism::queues::json_test {

using testing::HasSubstr;

TEST(JsonMembers, TakesWhatRabbitMqsToolsSend) {
  const json::object request =
      json::parse(R"({"durable": "true", "count": "7", "arguments": [], "name": null})").as_object();
  JsonMembers members(request);
  EXPECT_TRUE(members.flag("durable"));
  EXPECT_EQ(members.number("count", 1), 7U);
  EXPECT_EQ(members.table("arguments"), "");
  EXPECT_EQ(members.text("name", "otherwise"), "otherwise");
  EXPECT_TRUE(members.status);
}

TEST(JsonMembers, NamesTheFirstWrongMember) {
  const json::object request = json::parse(R"({"count": -1, "durable": 3})").as_object();
  JsonMembers members(request);
  members.number("count", 1);
  members.flag("durable");
  ASSERT_FALSE(members.status);
  EXPECT_THAT(members.status.error().message, HasSubstr("count"));
}

TEST(JsonMembers, RefusesAPropertyThatAmqpCannotCarry) {
  const json::object request{{"properties", json::object{{"priority", 256}}}};
  JsonMembers members(request);
  members.properties("properties");
  ASSERT_FALSE(members.status);
  EXPECT_THAT(members.status.error().message, HasSubstr("priority"));
}

TEST(JsonMembers, ATableComesBackAsItWasGiven) {
  const json::object request =
      json::parse(R"({"arguments": {"a": 1, "b": "two", "c": [true, {"d": -4}]}})").as_object();
  JsonMembers members(request);
  EXPECT_EQ(table_json(FieldTable::decode(members.table("arguments")).value()), request.at("arguments"));
}

TEST(ManagementJson, BindingsThatDifferInTheirArgumentsHaveDifferentKeys) {
  FieldTable arguments;
  arguments.set("format", Field::of_text("pdf"));
  proto::Binding plain, with_arguments;
  with_arguments.set_arguments(arguments.encode());
  EXPECT_NE(properties_key(plain), properties_key(with_arguments));
}

}  // namespace asterism::queues::json_test
