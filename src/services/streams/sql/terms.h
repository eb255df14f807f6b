// Builds, measures and rewrites expressions.
#pragma once

#include "services/streams/functions/expression.h"
#include "services/streams/types/work_meter.h"

namespace asterism::streams::sql {

using Kind = Expression::Kind;
using Expressions = std::vector<Expression>;

/// Counts the memory of what can grow faster than a statement's text: copies, computed constants and operators. The
/// memory also counts as work, and the budget is exhausted when the thread's WorkMeter has stopped.
class Budget {
 public:
  explicit Budget(size_t bytes_max) : bytes_max_(bytes_max) {}
  void spend(size_t bytes) {
    spent_ += bytes;
    count_work(bytes * plan_byte_work);
  }
  bool is_exhausted() const { return spent_ > bytes_max_ || !count_work(0); }
  /// Errors: statement_too_complex.
  SqlStatus check() const;
  SqlResult<Expression> copy(const Expression& expression);

 private:
  size_t bytes_max_, spent_ = 0;
};

/// Unlike a braced list, it does not copy.
template <class... Items>
Expressions list_of(Items... items) {
  Expressions list;
  list.reserve(sizeof...(items));
  (list.push_back(std::move(items)), ...);
  return list;
}
void append_all(Expressions& to, Expressions more);

Expression constant(Type type, Value value = {});
Expression truth(bool value);
Expression column_at(size_t place, Type type);
/// Columns of these types, from place `first` on.
Expressions columns_at(std::span<const Type> types, size_t first = 0);
Expression compound(Kind kind, Type type, Expressions arguments);
Expression call_of(const Function& function, Expressions arguments);
Expression negated(Expression condition);
Expression null_test(Expression value);
Expression not_distinct(Expression left, Expression right);
/// AND (Kind::all) or OR (Kind::any) of any number of conditions.
Expression connected(Kind kind, Expressions conditions);

std::vector<Type> types_of(const Expressions& expressions);
std::vector<Type> types_of(const Columns& columns);
/// `count` places from `first` on.
std::vector<uint32_t> places_from(size_t first, size_t count);
bool is_call(const Expression& expression, std::string_view name);

size_t bytes_of(const Value& value);
size_t bytes_of(const Expression& expression);
size_t depth_of(const Expression& expression);

/// Calls `visit` with each column reference, which it may replace.
template <class AnyExpression, class Visit>
void for_columns(AnyExpression& expression, const Visit& visit) {
  if (expression.kind == Kind::column) return (void)visit(expression);
  for (auto& argument : expression.arguments) for_columns(argument, visit);
}

/// Whether the place of any referenced column passes the test.
template <class Test>
bool any_column(const Expression& expression, const Test& test) {
  bool found = false;
  for_columns(expression, [&](const Expression& reference) { found = found || test(reference.column); });
  return found;
}
bool has_columns(const Expression& expression);

/// Replaces each column by the expression at its place in `definitions`.
void substitute(Expression& expression, const Expressions& definitions);
/// The bytes that substitute() would add; none if the result would be deeper than expression_depth_max.
std::optional<size_t> growth_by(const Expression& expression, const Expressions& definitions);

/// Appends the operands of AND, or else the condition itself. TRUE is left out.
void split_conjuncts(Expression condition, Expressions& conjuncts);

/// Computes what depends on no column, and drops the arms of CASE, COALESCE, AND and OR that constants exclude. A part
/// that fails is left as it is, and so are all parts once the budget is exhausted.
void fold(Expression& expression, Budget& budget);
/// The error of the first part that fold() had to leave.
SqlStatus check_constants(const Expression& folded_expression);

}  // namespace asterism::streams::sql
