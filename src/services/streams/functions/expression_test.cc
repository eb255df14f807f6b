#include "services/streams/functions/expression.h"

#include <gtest/gtest.h>

#include "services/streams/functions/test_calls.h"
#include "services/streams/types/work_meter.h"

namespace asterism::streams {
namespace {

using Kind = Expression::Kind;

Expression given(std::string_view text) { return constant_written(text).value(); }
Expression failing() { return call_written("/", {"int4:1", "int4:0"}).value(); }

SqlResult<Value> value_of_kind(Kind kind, std::vector<Expression> arguments) {
  return evaluate({.kind = kind, .arguments = std::move(arguments)}, {});
}

TEST(Expression, LogicHasThreeValues) {
  EXPECT_EQ(value_of_kind(Kind::all, {given("bool"), given("bool:t")}), Value{});
  EXPECT_EQ(value_of_kind(Kind::all, {given("bool"), given("bool:f")}), Value{false});
  EXPECT_EQ(value_of_kind(Kind::any, {given("bool"), given("bool:t")}), Value{true});
  EXPECT_EQ(value_of_kind(Kind::any, {given("bool:f"), given("bool")}), Value{});
  EXPECT_EQ(value_of_kind(Kind::negation, {given("bool")}), Value{});
  EXPECT_EQ(value_of_kind(Kind::is_distinct, {given("int4"), given("int4")}), Value{false});
  EXPECT_EQ(value_of_kind(Kind::is_distinct, {given("int4"), given("int4:1")}), Value{true});
  EXPECT_EQ(holds(given("bool"), {}), false);
}

TEST(Expression, WhatIsNotReachedDoesNotFail) {
  EXPECT_EQ(value_of_kind(Kind::all, {given("bool:f"), failing()}), Value{false});
  EXPECT_EQ(value_of_kind(Kind::choice, {given("bool"), failing(), given("int4:2")}), Value{int64_t{2}});
  EXPECT_EQ(value_of_kind(Kind::coalesce, {given("int4"), given("int4:2"), failing()}), Value{int64_t{2}});
  EXPECT_EQ(value_of_kind(Kind::is_null, {failing()}).error().state, sqlstate::division_by_zero);
}

TEST(Expression, ANullInTheListMakesAbsenceUnknown) {
  EXPECT_EQ(value_of_kind(Kind::is_in, {given("int4:2"), given("int4:1"), given("int4:2"), given("int4")}),
            Value{true});
  EXPECT_EQ(value_of_kind(Kind::is_in, {given("int4:3"), given("int4:1"), given("int4")}), Value{});
  EXPECT_EQ(value_of_kind(Kind::is_in, {given("int4:3"), given("int4:1"), given("int4:4")}), Value{false});
}

TEST(Expression, ALongCallStopsSoonAfterItsMeter) {
  constexpr uint64_t units_max = 1'000'000;
  const std::string text = "text:" + std::string(10'000, 'a');
  std::string zeros_then_one = "jsonb:[", ones = "jsonb:[";
  for (int i = 0; i < 2000; ++i) {
    zeros_then_one += "0,";
    ones += "1,";
  }
  const Expression calls[] = {call_written("~~", {text, "text:%" + std::string(5000, 'a') + "b"}).value(),
                              call_written("replace", {text, "text:a", "text:" + std::string(1000, 'b')}).value(),
                              call_written("@>", {zeros_then_one + "1]", ones + "1]"}).value()};
  for (const Expression& call : calls) {
    const WorkMeter meter(units_max);
    const SqlResult<Value> value = evaluate(call, {});
    ASSERT_FALSE(value) << call.function->name;
    EXPECT_EQ(value.error().state, sqlstate::query_canceled);
    EXPECT_LT(meter.units(), units_max + 10'000);
  }
}

TEST(Expression, CallsNestUpToTheLimit) {
  Expression sum{.kind = Kind::column, .type = Type::int4, .column = 1};
  for (size_t depth = 1; depth < expression_depth_max; ++depth) {
    std::vector<Expression> operands{given("int4:1")};
    operands.push_back(std::move(sum));
    sum = call_of(function_with("+(int4,int4)int4"), std::move(operands));
  }
  EXPECT_EQ(evaluate(sum, {Value{}, int64_t{1}}), Value{int64_t{expression_depth_max}});
  EXPECT_EQ(evaluate(sum, {Value{}, Value{}}), Value{});
}

}  // namespace
}  // namespace asterism::streams
