// Adds the operators of one block in the order in which SQL evaluates its clauses.
#pragma once

#include "services/streams/sql/block.h"

namespace asterism::streams::sql {

/// The keys of one grouping, as ascending places among all keys of its GROUP BY.
using GroupingSet = std::vector<uint32_t>;

/// It takes the block's expressions, and resolves their placeholders (see Slot). A subquery is joined when the first
/// expression needs it. Columns keep their places until group() or project().
class Pipeline {
 public:
  Pipeline(Block& block, uint32_t from) : block_(block), graph_(block.context.graph), rows_(from) {}

  uint32_t rows() const { return rows_; }

  /// Pairs each row with each combination of the block's outer values. The later steps keep these apart.
  void correlate(Correlation& correlation);
  /// After correlate(): gives columns of the FROM clause the combinations of their outer values.
  void fill_domain(const OuterColumns& columns);
  SqlStatus filter(Expressions conditions);
  /// Aggregates by each set. `later` are all expressions that the following steps will get, which then read the groups.
  /// Errors: grouping_error.
  SqlStatus group(Expressions keys, std::vector<GroupingSet> sets, const std::vector<Expression*>& later);
  SqlStatus compute_windows();
  /// Appends the elements of the arrays, and their number, as op::Expand does.
  SqlStatus expand(Expressions arrays, bool keeps_empty);
  /// Expands the block's sets that these expressions read.
  SqlStatus expand_sets(const Expressions& readers);
  /// Leaves these columns, followed by the outer values.
  SqlStatus project(Expressions outputs);
  void drop_duplicates() { rows_ = graph_.distinct(rows_); }
  void keep_top(op::Top top);
  /// Keeps the first rows of the order, and those that tie with the last of them.
  SqlStatus keep_ranks(std::vector<SortKey> order, uint64_t count);

 private:
  SqlStatus resolve(Expression& expression);
  /// Appends the values that are not columns already, and returns the places of all.
  SqlResult<std::vector<uint32_t>> compute(Expressions values);
  std::vector<uint32_t> outer_places() const { return places_from(outer_at_, outer_count_); }
  /// For the block's windows at these indexes, which have the same partition and order.
  SqlStatus compute_window(const std::vector<size_t>& indexes);
  SqlStatus read_groups_later(Expressions& keys, std::vector<GroupingSet>& sets, const std::vector<Expression*>& later);
  /// Replaces the rows by their groups: all keys of `all`, with nulls outside the set, the outer values, the results,
  /// and the values of grouping().
  void group_by_set(const op::Aggregate& all, const GroupingSet& set,
                    const std::vector<std::vector<uint32_t>>& groupings);
  void add_empty_groups(const std::vector<op::Aggregate::Call>& calls);

  // subquery_joins.cc
  /// `only_filters`: the result is a conjunct of a condition, so null may become false.
  SqlStatus join_subquery(Subquery& subquery, bool only_filters);
  Expression join_scalar(const Rows& rows, Expressions conditions);
  Expression join_array(const Rows& rows);
  SqlResult<Expression> join_any(const Subquery& subquery, Expressions conditions);
  /// Joins `right`, whose columns the conditions name as Slot::inner, and returns the first column that is added.
  Expression join(JoinKind kind, uint32_t right, Expressions conditions);

  Block& block_;
  Graph& graph_;
  uint32_t rows_;
  uint32_t domain_ = 0;
  uint32_t outer_at_ = 0, outer_count_ = 0, aggregates_at_ = 0, groupings_at_ = 0;
  std::vector<uint32_t> window_places_;
  std::map<uint32_t, uint32_t> set_places_;  // by the index of a placeholder
};

/// Gives a subquery the combinations of its outer values, which read these rows.
void fill_domain_from(Graph& graph, uint32_t rows, const Correlation& correlation);
/// The expressions of a subquery that are in the terms of the block that has it.
std::vector<Expression*> outer_terms(Subquery& subquery);

}  // namespace asterism::streams::sql
