#include "services/streams/dataflow/plan.h"

#include <gtest/gtest.h>

#include "services/streams/dataflow/test_plans.h"

namespace asterism::streams::plan_test {

using namespace test_plans;

Plan plan_yielding(const Expression& output) {
  PlanBuilder builder;
  builder.map({.from = builder.scan({Type::int8}), .outputs = {output}});
  return builder.plan;
}

bool decodes(const Plan& plan) { return decode_plan(encode_plan(plan)).has_value(); }

TEST(PlanEncoding, ExpressionsNestUpToTheirLimit) {
  Expression sum = column_at(0);
  for (size_t depth = 1; depth < expression_depth_max; ++depth) sum = binary("+", std::move(sum), constant_of(1));
  EXPECT_EQ(decode_plan(encode_plan(plan_yielding(sum))).value(), plan_yielding(sum));
  EXPECT_FALSE(decodes(plan_yielding(binary("+", sum, constant_of(1)))));
}

TEST(PlanEncoding, InvalidExpressionsAreRejected) {
  EXPECT_FALSE(decodes(plan_yielding(column_at(1))));
  EXPECT_FALSE(decodes(plan_yielding(column_at(0, Type::text))));
  EXPECT_FALSE(decodes(plan_yielding({.type = Type::int8, .value = "text"})));
  EXPECT_FALSE(decodes(plan_yielding({.type = Type::int2, .value = integer(1 << 20)})));
  EXPECT_FALSE(decodes(plan_yielding({.kind = Expression::Kind::call, .type = Type::int8})));
  EXPECT_FALSE(decodes(plan_yielding({.kind = Expression::Kind::negation, .type = Type::boolean})));
}

TEST(PlanEncoding, InvalidOperatorsAreRejected) {
  EXPECT_FALSE(decodes({}));
  const std::vector<decltype(Operator::does)> invalid = {op::Scan{.input = 1},
                                                         op::Union{.from = {1}},
                                                         op::Values{.rows = {{}}},
                                                         op::Join{.left_keys = {0}},
                                                         op::Aggregate{.calls = {{.filter = 0}}},
                                                         op::Top{.order = {{.column = 1}}},
                                                         op::Top{.is_numbered = true}};
  for (const auto& does : invalid) {
    Plan plan = plan_yielding(column_at(0));
    plan.operators.back().does = does;
    EXPECT_FALSE(decodes(plan)) << does.index();
  }
}

}  // namespace asterism::streams::plan_test
