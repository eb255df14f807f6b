#include "services/databases/protocol/query_answer.h"

#include <gtest/gtest.h>

#include <boost/json.hpp>

namespace asterism::databases {

namespace {

using namespace std::string_literals;

boost::json::object answer_to(BytesView messages, size_t rows_max) {
  QueryAnswer answer(rows_max);
  while (!messages.empty()) {
    EXPECT_FALSE(answer.is_complete());
    const wire::Message message = wire::first_frame(messages, 1, messages.size()).value().value();
    answer.add(message);
    messages.remove_prefix(message.size);
  }
  EXPECT_TRUE(answer.is_complete());
  return std::move(answer).take();
}

TEST(QueryAnswer, HasTheResultsBeforeAnErrorAndWarnsOfAnOpenTransaction) {
  const Bytes error = encode_message('E', "VERROR\0C42703\0Mno column\0Ddetail\0P8\0\0"s);
  const boost::json::object answer = answer_to(encode_result({"a\xff"}) + error + encode_message('Z', "E"), 10);
  EXPECT_EQ(boost::json::value(answer), boost::json::parse(R"({
    "results": [{"columns": [{"name": "", "type": ""}], "rows": [["a\ufffd"]], "tag": "SELECT 1", "truncated": false}],
    "notices": [{"state": "01000", "message": "The transaction was left open, and is rolled back.",
                 "hint": "", "position": 0}],
    "error": {"state": "42703", "message": "no column: detail", "hint": "", "position": 8}})"));
}

TEST(QueryAnswer, EndsWithAFatalError) {
  EXPECT_EQ(answer_to(wire::encode_fatal("57P01", "terminating"), 10).at("error").at("state"), "57P01");
}

TEST(QueryAnswer, StaysWithinItsBytesHoweverManyResultsCome) {
  Bytes messages;
  for (int i = 0; i < 30'000; ++i) messages += encode_result({std::string(1000, 'x')});
  const boost::json::object answer = answer_to(messages + encode_message('Z', "I"), 10);
  EXPECT_LT(boost::json::serialize(answer).size(), QueryAnswer::bytes_max);
  EXPECT_EQ(answer.at("notices").at(0).at("message"), "The answer is too large: results or notices are left out.");
}

TEST(QueryAnswer, SaysThatRowsAreLeftOut) {
  const boost::json::value result = answer_to(encode_result({"1"}) + encode_message('Z', "I"), 0).at("results").at(0);
  EXPECT_EQ(result.at("truncated"), true);
  EXPECT_TRUE(result.at("rows").as_array().empty());
}

}  // namespace
}  // namespace asterism::databases
