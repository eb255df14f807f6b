// SELECT, planned.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "services/tables/cql/functions/aggregate.h"
#include "services/tables/cql/plan/row_values.h"

namespace asterism::cql {

/// One value of a result row, computed from a row of the table.
struct Selection {
  enum class Kind : uint8_t {
    column,
    constant,
    function,
    writetime,
    maxwritetime,
    ttl,
    element,
    slice,
    field,
    aggregate
  };
  Kind kind = Kind::column;
  DataType type;
  std::string name;                // of the result column
  const Column* column = nullptr;  // column
  Expression constant;             // constant; the key of element
  RareExpression from, to;         // slice; null where it is open
  FunctionPtr function;
  std::vector<Selection> arguments;  // of function; the one operand of the kinds from writetime to field
  size_t aggregate = 0;              // index into SelectPlan::aggregates
  size_t field = 0;                  // its position in the operand's type

  bool is_part() const { return kind == Kind::element || kind == Kind::slice || kind == Kind::field; }
};

struct AggregateCall {
  std::string name;                 // empty: count(*)
  std::vector<Selection> argument;  // one, or none for count(*)
};

struct NearestPlan;

struct SelectPlan {
  TablePtr table;
  const VirtualTable* virtual_table = nullptr;
  WherePlan where;
  /// Where every selection is a column: its place among the table's. Otherwise empty.
  boost::container::small_vector<uint32_t, 6> places;
  std::vector<AggregateCall> aggregates;
  bool distinct = false;
  bool reversed = false;
  bool needs_stamps = false;
  std::vector<const Column*> group_by;
  /// GROUP BY …, floor(c, 1h): its value takes the place of the last column's.
  std::unique_ptr<const Selection> group_by_call;
  struct Order {
    const Column* column = nullptr;
    bool descending = false;
  };
  std::vector<Order> order_by;
  std::shared_ptr<const NearestPlan> nearest;  // ORDER BY … ANN OF; then `order_by` is empty
  RareExpression limit, per_partition_limit;
  std::vector<Selection> selections;
  /// Tells paging states of different queries apart. It omits the columns behind *, which may change between two pages.
  uint64_t fingerprint = 0;

  bool aggregated() const { return !aggregates.empty() || !group_by.empty(); }
};

Answer<std::shared_ptr<const SelectPlan>> plan_select(const Select& select, TablePtr table,
                                                      const VirtualTable* virtual_table, MarkerSpecs& specs);

}  // namespace asterism::cql
