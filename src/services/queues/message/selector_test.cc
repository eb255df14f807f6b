#include "services/queues/message/selector.h"

#include <gtest/gtest.h>

namespace asterism::queues::selector_test {

bool holds(BytesView text) {
  const FieldTable headers{{{"n", Field::of_integer(7)},
                            {"price", Field::of_real(2.5)},
                            {"name", Field::of_text("l'été_1")},
                            {"paid", Field::of_flag(true)},
                            {"order-id", Field::of_text("7")}}};
  const Bytes properties =
      Properties{.headers = headers, .delivery_mode = persistent_mode, .correlation_id = "c", .timestamp = 3}.encode();
  const Result<Selector> selector = Selector::parse(text);
  EXPECT_TRUE(selector) << selector.error().message;
  return selector && selector->matches({.properties = properties, .group = "g"});
}

TEST(Selector, ComparesAndCalculatesAsJava) {
  for (const char* text :
       {"n = 7", "n=7.0", "n <> 8 and price < 3", "n BETWEEN 7 AND 8", "n NOT BETWEEN 1 AND 6", "1 + n * 2 = 15",
        "-n = -7", "n / 2 = 3", "n % 4 = 3", "price * 2 = 5", "n = 0x7 AND 010 = 8 AND 7L = n AND .5e1f = 5",
        "9223372036854775807 + 1 < 0", "paid", "paid = TRUE", "NOT (n = 1 OR NOT paid)", "n = 1 OR n = 7 AND paid"})
    EXPECT_TRUE(holds(text)) << text;
}

TEST(Selector, MatchesTexts) {
  for (const char* text : {"name = 'l''été_1'", "name IN ('a', 'l''été_1')", "name NOT IN ('a')", "name LIKE 'l''_t_%'",
                           "name LIKE '%t%1%'", "name LIKE '%!__' ESCAPE '!'", "name NOT LIKE '%!_' ESCAPE '!'",
                           "name NOT LIKE 'L%'", "\"order-id\" = '7'"})
    EXPECT_TRUE(holds(text)) << text;
  EXPECT_TRUE(holds("name = " + selector_literal("l'été_1")));
}

TEST(Selector, TakesThePrefixesOfArtemis) {
  EXPECT_TRUE(holds("hyphenated_props:convert_string_expressions:order-id > 6 AND order-id = '7'"));
}

TEST(Selector, KnowsTheHeadersOfJms) {
  EXPECT_TRUE(
      holds("JMSCorrelationID = 'c' AND JMSPriority = 4 AND JMSDeliveryMode = 'PERSISTENT' AND JMSTimestamp = 3000 AND "
            "JMSXGroupID = 'g' AND JMSType IS NULL"));
}

TEST(Selector, WhatIsUnknownOrOfAnotherTypeMatchesNeitherWay) {
  for (const char* text :
       {"none = 1", "NOT none = 1", "none <> 1", "none NOT IN ('a')", "none NOT LIKE 'a'", "NOT none", "n / 0 = 0",
        "NOT (none = 1 AND paid)", "\"order-id\" = 7", "\"order-id\" <> 7", "N = 7", "n"})
    EXPECT_FALSE(holds(text)) << text;
  EXPECT_TRUE(holds("none = 1 OR paid"));
  EXPECT_TRUE(holds("NOT (none = 1 AND n = 1)"));
}

TEST(Selector, SaysWhereItIsWrong) {
  EXPECT_EQ(Selector::parse("n = AND").error().message,
            R"(invalid selector: expected a value at character 5 of "n = AND")");
  for (const std::string& text :
       std::vector<std::string>{"", "n =", "n = 'open", "(n = 1", "n = 1 1", "1 + 2", "'a' AND paid", "n IN ()",
                                "n NOT 1", "n IS 1", "n LIKE 1", "n LIKE 'a' ESCAPE ''", "n == 1", "order-id = 'a' ;",
                                std::string(100, '(') + "paid" + std::string(100, ')'), std::string(5000, 'n')})
    EXPECT_FALSE(Selector::parse(text)) << text;
}

}  // namespace asterism::queues::selector_test
