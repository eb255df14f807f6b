#include "services/streams/sql/terms.h"

#include <gtest/gtest.h>

namespace asterism::streams::sql {
namespace {

Expression number(int64_t value) { return constant(Type::int4, value); }

Expression quotient(Expression dividend, Expression divisor) {
  return call_of(*function_with("/(int4,int4)int4"), list_of(std::move(dividend), std::move(divisor)));
}

Expression after_folding(Expression expression) {
  Budget budget(1 << 20);
  fold(expression, budget);
  return expression;
}

class SqlTerms : public testing::Test {
 protected:
  const Expression flag = column_at(0, Type::boolean);
  const Expression count = column_at(1, Type::int4);
  const Expression failing = quotient(number(1), number(0));
};

TEST_F(SqlTerms, FoldsWhatReadsNoColumn) {
  EXPECT_EQ(after_folding(quotient(count, quotient(number(6), number(2)))), quotient(count, number(3)));
  EXPECT_EQ(after_folding(quotient(count, constant(Type::int4))), constant(Type::int4));
}

TEST_F(SqlTerms, LeavesWhatFails) {
  const Expression outer = quotient(count, failing);
  EXPECT_EQ(after_folding(outer), outer);
  EXPECT_EQ(check_constants(outer).error().state, sqlstate::division_by_zero);
  EXPECT_TRUE(check_constants(quotient(count, number(0))).has_value());
}

TEST_F(SqlTerms, DropsExcludedArms) {
  const Expression choice = compound(Kind::choice, Type::int4,
                                     {constant(Type::boolean), failing, flag, count, truth(true), number(2), failing});
  EXPECT_EQ(after_folding(choice), compound(Kind::choice, Type::int4, {flag, count, number(2)}));
  const Expression first = compound(Kind::coalesce, Type::int4, {constant(Type::int4), count, number(1), failing});
  EXPECT_EQ(after_folding(first), compound(Kind::coalesce, Type::int4, {count, number(1)}));
}

TEST_F(SqlTerms, KeepsNullsOfConnectives) {
  const Expression null = constant(Type::boolean);
  EXPECT_EQ(after_folding(connected(Kind::all, {truth(true), flag})), flag);
  EXPECT_EQ(after_folding(connected(Kind::all, {null, flag, truth(false)})), truth(false));
  EXPECT_EQ(after_folding(connected(Kind::any, {null, truth(false)})), null);
  EXPECT_EQ(after_folding(connected(Kind::any, {null, flag})), connected(Kind::any, {null, flag}));
}

TEST_F(SqlTerms, AnExhaustedBudgetStopsCopiesAndFolding) {
  Budget budget(bytes_of(failing));
  EXPECT_TRUE(budget.copy(failing).has_value());
  EXPECT_EQ(budget.copy(flag).error().state, sqlstate::statement_too_complex);
  Expression unfolded = quotient(number(6), number(2));
  fold(unfolded, budget);
  EXPECT_EQ(unfolded.kind, Kind::call);
}

TEST_F(SqlTerms, MeasuresSubstitutions) {
  Expression twice = quotient(count, count);
  const Expressions definitions = {flag, failing};
  const size_t expected = bytes_of(twice) + growth_by(twice, definitions).value();
  substitute(twice, definitions);
  EXPECT_EQ(bytes_of(twice), expected);

  Expression deep = count;
  while (depth_of(deep) < expression_depth_max) deep = quotient(std::move(deep), number(1));
  EXPECT_EQ(growth_by(deep, {flag, count}), 0);
  EXPECT_EQ(growth_by(deep, definitions), std::nullopt);
}

}  // namespace
}  // namespace asterism::streams::sql
