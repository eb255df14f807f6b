// Binds the aggregates of pairs, such as corr(y, x). They are functions of exact sums, so they keep their precision,
// take retractions and can be merged.
#include "engine/base/contains.h"
#include "services/streams/sql/binder.h"

namespace asterism::streams::sql {

namespace {

/// Y, X and whether the pair counts.
SqlResult<Expressions> bind_pair(Block& block, const Node& call, std::string_view name) {
  Context& context = block.context;
  TRY(Expressions pair, bind_list(block, call["args"]));
  const auto is_number = [](const Expression& each) {
    return find_cast(each.type, Type::float8, CastContext::implicit) != nullptr;
  };
  if (pair.size() != 2 || !std::ranges::all_of(pair, is_number))
    return sql_error(sqlstate::undefined_function, "function {} takes (double precision, double precision)", name);
  AggregateCall filtered;
  TRY_STATUS(bind_aggregate_filter(block, call, filtered));
  Expressions counts;
  if (filtered.filter) counts.push_back(std::move(*filtered.filter));
  for (Expression& value : pair) {
    counts.push_back(negated(null_test(value)));
    // A real has more digits than its cast to numeric keeps.
    if (value.type == Type::float4) {
      TRY(value, convert(context, std::move(value), Type::float8));
    }
    TRY(value, convert(context, std::move(value), Type::numeric, CastContext::assignment));
  }
  pair.push_back(connected(Kind::all, std::move(counts)));
  return pair;
}

}  // namespace

bool is_statistic_of_pairs(std::string_view name) { return name == "regr_count" || contains(pair_statistics, name); }

SqlResult<Expression> bind_statistic(Block& block, const Node& call, std::string_view name) {
  Context& context = block.context;
  TRY_STATUS(expect_only(call, {"funcname", "args", "agg_filter", "over", "funcformat"}));
  TRY(const Clause inside, call["over"] ? window_arguments_clause(block) : aggregate_arguments_clause(block));
  const Clause outside = std::exchange(block.clause, inside);
  TRY(const Expressions pair, bind_pair(block, call, name));
  block.clause = outside;
  // Its terms are copied up to 16 times.
  for (const Expression& term : pair) context.budget.spend(16 * bytes_of(term));
  TRY_STATUS(context.budget.check());

  const Expression &y = pair[0], &x = pair[1], &counts = pair[2];
  const auto add = [&](const AggregateCall& aggregate) {
    return call["over"] ? add_window_aggregate(block, call, aggregate) : add_aggregate(block, aggregate);
  };
  TRY(Expression count, add({.kind = CallKind::count_rows, .filter = counts}));
  if (name == "regr_count") return count;
  Expressions terms = list_of(x, y), sums = list_of(std::move(count));
  for (const auto& [left, right] : {std::pair(&x, &x), std::pair(&y, &y), std::pair(&x, &y)}) {
    TRY(terms.emplace_back(), apply_operator(context, "*", list_of(*left, *right)));
  }
  for (const Expression& term : terms) {
    // A row that does not count must raise no error.
    Expression guarded = compound(Kind::choice, Type::numeric, list_of(counts, term, constant(Type::numeric)));
    TRY(sums.emplace_back(), add({.kind = CallKind::sum, .argument = std::move(guarded)}));
  }
  return apply_function(context, name, std::move(sums));
}

}  // namespace asterism::streams::sql
